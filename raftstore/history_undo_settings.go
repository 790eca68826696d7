package raftstore

import (
	"bytes"
	"fmt"

	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/raftstore/state/history"
)

// undoConfigChanges reverts the settings, domains, tokens and objects of modules that the change
// modified.
func (u *undo) undoConfigChanges() error {
	for _, o := range u.change.Objects {
		name := o.Kind
		if o.Name != "" {
			name += " " + o.Name
		}
		c, err := u.revertCommand(o)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if c == nil {
			u.result.SettingsSkipped = append(u.result.SettingsSkipped, name)
			continue
		}
		u.result.Settings = append(u.result.Settings, name)
		if u.DryRun {
			continue
		}
		r, err := u.s.propose(u.ctx, c)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		u.result.Index = max(u.result.Index, r.index)
	}
	return nil
}

// revertCommand returns the command that reverts o. It returns nil if the object was modified later
// or cannot be restored. A deleted token, for example, cannot be restored because the history lacks
// its secret.
func (u *undo) revertCommand(o history.ObjectDiff) (command, error) {
	ctl := u.s.control.Load()
	switch o.Kind {
	case "token":
		if _, exists := ctl.tokens[o.Name]; exists && len(o.Before) == 0 {
			return deleteToken{id: o.Name}, nil
		}
		return nil, nil
	case DownloadKind:
		return nil, nil
	case "domain":
		return u.revertDomainCommand(o)
	case "settings":
		next := link.DefaultSettings()
		same, err := o.Revert(jsonOf(ctl.settings), u.Force, &next)
		if !same || err != nil {
			return nil, err
		}
		if u.CheckSettings != nil {
			if err := u.CheckSettings(&next); err != nil {
				return nil, err
			}
		}
		return putSettings{settings: next, pre: Precondition{IfRevision: ctl.settingsRevision}}, next.Validate()
	}
	for _, m := range module.Registered() {
		if revert := m.Revert[o.Kind]; revert != nil {
			c, err := revert(u.s, o, u.Force)
			if c == nil || err != nil || u.CheckCommand == nil {
				return c, err
			}
			return c, u.CheckCommand(c)
		}
	}
	return nil, fmt.Errorf("this version can't undo a change of a %q", o.Kind)
}

// revertDomainCommand is like revertCommand for the settings of a domain.
func (u *undo) revertDomainCommand(o history.ObjectDiff) (command, error) {
	current, exists := u.s.control.Load().domains[o.Name]
	pre := Precondition{IfRevision: current.Revision, IfAbsent: !exists}
	var present []byte
	if exists {
		present = jsonOf(current.Settings)
	}
	if whole := len(o.Before) == 0 || len(o.After) == 0; whole && !u.Force && !bytes.Equal(present, o.After) {
		return nil, nil
	}
	if len(o.Before) == 0 {
		if !exists {
			return nil, nil
		}
		return deleteDomain{host: o.Name, pre: pre}, nil
	}
	if !exists && !u.Force && len(o.After) > 0 {
		return nil, nil
	}
	var next link.DomainSettings
	same, err := o.Revert(jsonOf(current.Settings), u.Force, &next)
	if !same || err != nil {
		return nil, err
	}
	return putDomain{host: o.Name, settings: next, pre: pre}, u.s.validateDomain(o.Name, &next)
}
