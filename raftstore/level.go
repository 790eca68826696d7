package raftstore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"turnout/raftstore/link"
	"turnout/raftstore/module"
)

// The command levels; see [module.LevelBase]. Every member supports those of the first release.
const (
	levelBase         = module.LevelBase
	levelCluster      = module.LevelCluster
	levelTracking     = module.LevelTracking
	levelFirstRelease = levelTracking
	levelHistory      = module.LevelHistory
	levelLedger       = module.LevelLedger
	levelCredit       = module.LevelCredit
	levelAccounts     = module.LevelAccounts

	// CommandLevel is the highest level that this program supports.
	CommandLevel = module.LatestLevel + levelsAhead
)

// requiredLevel returns the command level that a node needs in order to apply c. The level depends
// on the kind of c and on which of its fields are set.
func requiredLevel(c command) uint64 {
	need := kindOf(c).Level
	if c, ok := c.(interface{ Level() uint64 }); ok {
		need = max(need, c.Level())
	}
	return need
}

func (c stageCommands) Level() (need uint64) {
	for _, c := range c.commands {
		need = max(need, requiredLevel(c))
	}
	return need
}

func (c restoreRecords) Level() uint64 { return c.bucket.info().Level }

func (c putSettings) Level() uint64 {
	s := &c.settings
	if s.ConversionSettings().CouponWins {
		return levelAccounts
	}
	if s.StatementTimeZone != "" || s.SSO != nil && slices.ContainsFunc(s.SSO.Grants, func(g link.SSOGrant) bool { return g.Email != "" }) {
		return levelCredit
	}
	if s.PublicConsole || s.PublicPartnerPage || s.SSO != nil && strings.HasSuffix(s.SSO.ConsoleURL, link.ConsolePath) {
		return levelCredit
	}
	if s.SSO != nil && slices.ContainsFunc(s.SSO.Grants, func(g link.SSOGrant) bool { return slices.Contains(g.Scopes, link.ScopeManage) }) {
		return levelCredit
	}
	if s.ProgramName != "" || s.ProgramPaymentTerms != "" {
		return levelCredit
	}
	if s.Alerts != nil || s.CopyClicks != nil || s.PublicURL != "" {
		return levelLedger
	}
	if s.SSO != nil || s.GeoIP != nil || s.PartnerPageHost != "" {
		return levelLedger
	}
	if s.ACME != nil || s.CheckTargets != nil || s.HistoryDays != nil || len(s.PrivateNetworks) > 0 {
		return levelHistory
	}
	if s.Conversions != nil && (s.Conversions.AddUp || len(s.Conversions.ExchangeRates) > 0) {
		return levelHistory
	}
	return levelBase
}

func (c putDomain) Level() uint64 {
	s := &c.settings
	if s.OwnLinksOnly != nil || s.Files != nil || s.HTTPS != nil || s.HTTP != nil || s.HSTSMaxAge != nil {
		return levelHistory
	}
	return levelBase
}

// LevelInUse returns the highest level of any command that this node has applied. Versions with a lower
// level can no longer open its data.
func (s *Store) LevelInUse() uint64 { return s.levelInUse.Load() }

// UseLevel moves the cluster to the given command level, which must be [module.LevelCredit] or higher, so that
// the rules of that level apply. Versions with a lower level can't open its data afterwards. UseLevel does nothing
// unless this node is the leader and all members support the level. It fails with a common write error (see
// [Store.Put]).
func (s *Store) UseLevel(ctx context.Context, level uint64) error {
	if s.levelInUse.Load() >= level || s.raft.State() != raft.Leader || s.checkMemberLevels(level) != nil {
		return nil
	}
	_, err := s.propose(ctx, levelCommands[level])
	return err
}

// levelCommands has a command for each level that [Store.UseLevel] accepts.
var levelCommands = map[uint64]command{levelCredit: useCreditLevel{}, levelAccounts: useAccountsLevel{}}

// useCreditLevel is a no-op of levelCredit.
type useCreditLevel struct{ noop }

func decodeUseCreditLevel(d *decoder) (useCreditLevel, error) { return useCreditLevel{}, d.Done() }

// useAccountsLevel is a no-op of levelAccounts.
type useAccountsLevel struct{ noop }

func decodeUseAccountsLevel(d *decoder) (useAccountsLevel, error) {
	return useAccountsLevel{}, d.Done()
}

// checkLevel returns an error that wraps [ErrNewerFormat] if the given command level is too new for
// this program.
func checkLevel(inUse uint64) error {
	if inUse > CommandLevel {
		return fmt.Errorf("%w: it uses commands of level %d, but this program only supports up to level %d; install the version that wrote it, or a later one",
			ErrNewerFormat, inUse, CommandLevel)
	}
	return nil
}

// checkMemberLevels returns an error if any member does not support the given command level. The
// error wraps [ErrUpgrade] and lists those members. The check includes nodes that are still
// joining, and nodes whose removal is not committed yet. On a follower it returns nil, since only
// the leader proposes commands.
func (s *Store) checkMemberLevels(need uint64) error {
	if need <= levelFirstRelease || s.raft.State() != raft.Leader {
		return nil
	}
	var old []string
	reg, members := s.control.Load().registry, s.Members()
	for _, m := range members {
		if level := s.levelOf(m); level < need {
			old = append(old, fmt.Sprintf("%s (level %d, version %q)", m.ID, level, m.Version))
		}
	}
	for id, n := range reg.nodes {
		member := slices.ContainsFunc(members, func(m Member) bool { return m.ID == id })
		if !member && n.removed == 0 && n.level < need {
			old = append(old, fmt.Sprintf("%s (level %d, version %q, joining)", id, n.level, n.version))
		}
	}
	if len(old) > 0 {
		slices.Sort(old)
		return fmt.Errorf("%w: this requires level %d; too old: %s", ErrUpgrade, need, strings.Join(old, ", "))
	}
	return nil
}

// Supports reports whether all members support the given command level, as far as this node knows.
func (s *Store) Supports(level uint64) bool {
	return s.levelInUse.Load() >= level || !slices.ContainsFunc(s.Members(), func(m Member) bool { return s.levelOf(m) < level })
}

// levelOf returns the command level that m is known to support. If m has not announced a level,
// levelFirstRelease is assumed.
func (s *Store) levelOf(m Member) uint64 {
	if m.ID == s.options.NodeID {
		return CommandLevel
	}
	return max(m.Level, levelFirstRelease)
}

// checkLogKinds returns an error if a log entry after the given index contains an unknown kind of
// command. Such entries are written by a later version that ran on this node or on the leader. It
// is better to fail at startup than to crash when they are committed.
func (s *Store) checkLogKinds(after uint64) error {
	first, err := s.log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := s.log.LastIndex()
	if err != nil {
		return err
	}
	for index := max(first, after+1); index <= last; index++ {
		var l raft.Log
		if err := s.log.GetExisting(index, &l); err != nil {
			return fmt.Errorf("read entry %d: %w", index, err)
		}
		if l.Type != raft.LogCommand || len(l.Data) < envelopeSize {
			continue // A malformed entry is reported when it is applied.
		}
		if k := l.Data[1]; kindByNumber(k) == nil {
			return fmt.Errorf("entry %d: %w", index, unknownKind(k))
		}
	}
	return nil
}

func unknownKind(k uint8) error {
	return fmt.Errorf("%w: command of kind %d, which this program of level %d does not know; install the version that the other nodes run, or a later one, and start again: nothing is lost",
		ErrNewerFormat, k, CommandLevel)
}

// The level of a command that carries links or tokens depends on the fields that are set in them.

func (c putLink) Level() uint64      { return linksLevel(c.link) }
func (c putLinks) Level() uint64     { return linksLevel(c.links...) }
func (c createToken) Level() uint64  { return tokenLevel(&c.token) }
func (c restoreToken) Level() uint64 { return tokenLevel(&c.token) }

func tokenLevel(t *Token) uint64 {
	if t.IsSession() || slices.Contains(t.Scopes, link.ScopeManage) {
		return levelCredit
	}
	if t.Links.PartnerName() != "" {
		return levelLedger
	}
	if t.Name != "" || !t.Links.Empty() {
		return levelHistory
	}
	return levelBase
}

func (c stageLinks) Level() uint64 { return linksLevel(c.links...) }

func (c setLinks) Level() (need uint64) {
	for _, l := range c.links {
		if l.link != nil {
			need = max(need, linksLevel(l.link))
		}
	}
	return need
}

func linksLevel(links ...*link.Link) uint64 {
	if slices.ContainsFunc(links, (*link.Link).UsesTrimmedPath) {
		return module.LevelCredit
	}
	if slices.ContainsFunc(links, (*link.Link).HasVariantIdentities) {
		return levelLedger
	}
	if slices.ContainsFunc(links, func(l *link.Link) bool {
		return l.Fallback != nil || l.Change != 0 || l.RulesOnly() // An older node would redirect unmatched visitors to an empty target.
	}) {
		return levelHistory
	}
	return levelBase
}
