package raftstore

import (
	"fmt"
	"reflect"
	"sync"

	"turnout/raftstore/module"
)

// A kind describes one type of command, of the store itself or of a module. Its functions take the place
// of those in Kind.
type kind struct {
	module.Kind
	decode func(*decoder) (command, error)
	apply  func(command, *applyTx, stamp) (result, error) // an error means a storage failure, not a rejected command
}

// ownKinds returns the store's own kinds of commands. The missing numbers belong to modules, apart from
// 10, which the first release never proposed but would decode as the start of a replacement.
func ownKinds() []*kind {
	const stageable, bulk, slow, tracked = module.Stageable, module.Bulk, module.Slow, module.Tracked
	return append(nextKinds(),
		define(1, "mark", levelBase, decodeNoop, noop.apply),
		define(2, "put link", levelBase, decodePutLink, putLink.apply, tracked),
		define(3, "delete link", levelBase, decodeDeleteLink, deleteLink.apply, tracked),
		define(4, "put links", levelBase, decodePutLinks, putLinks.apply, bulk, tracked),
		define(5, "put settings", levelBase, decodePutSettings, putSettings.apply, stageable, tracked),
		define(6, "put domain", levelBase, decodePutDomain, putDomain.apply, stageable, tracked),
		define(7, "delete domain", levelBase, decodeDeleteDomain, deleteDomain.apply, tracked),
		define(8, "create token", levelBase, decodeCreateToken, createToken.apply, tracked),
		define(9, "delete token", levelBase, decodeDeleteToken, deleteToken.apply, tracked),

		define(11, "stage links", levelBase, decodeStageLinks, stageLinks.apply, bulk),
		define(12, "stage commands", levelBase, decodeStageCommands, stageCommands.apply, bulk),
		define(13, "copy links", levelBase, decodeStageCopy, stageCopy.apply, bulk, slow),
		define(14, "commit replacement", levelBase, decodeStageCommit, stageCommit.apply, bulk, slow),
		define(15, "abort replacement", levelBase, decodeStageAbort, stageAbort.apply, bulk, slow),
		define(16, "restore token", levelBase, decodeRestoreToken, restoreToken.apply, stageable),
		define(17, "begin replacement", levelCluster, decodeStageBegin, stageBegin.apply, bulk, tracked),

		define(18, "create join token", levelCluster, decodeCreateJoinToken, createJoinToken.apply),
		define(19, "admit node", levelCluster, decodeAdmit, admit.apply),
		define(20, "announce node", levelCluster, decodeAnnounce, announce.apply),
		define(21, "set wanted role", levelCluster, decodeSetWanted, setWanted.apply),
		define(22, "forget node", levelCluster, decodeForgetNode, forgetNode.apply),
		define(23, "set trust", levelCluster, decodeSetTrust, setTrust.apply),

		define(24, "set secrets", levelTracking, decodeSetSecrets, setSecrets.apply),
		define(31, "restore records", levelTracking, decodeRestoreRecords, restoreRecords.apply, stageable),

		define(32, "merge links", levelHistory, decodeMergeLinks, mergeLinks.apply, bulk, tracked),
		define(33, "rename link", levelHistory, decodeRenameLink, renameLink.apply, tracked),
		define(35, "put encrypted record", levelHistory, decodePutEncrypted, putEncrypted.apply),
		define(40, "keep history", levelHistory, decodeEnableHistory, enableHistory.apply),
		define(41, "begin change", levelHistory, decodeBeginChange, beginChange.apply, tracked),
		define(42, "set links", levelHistory, decodeSetLinks, setLinks.apply, tracked),
		define(43, "forget changes", levelHistory, decodePruneChanges, pruneChanges.apply),

		define(68, "finish undo", levelLedger, decodeFinishUndo, finishUndo.apply, tracked),

		define(83, "use credit level", levelCredit, decodeUseCreditLevel, useCreditLevel.apply),
		define(84, "mark restore", levelCredit, decodeMarkRestore, markRestore.apply, stageable),
		define(85, "record download", levelCredit, decodeRecordDownload, recordDownload.apply, module.Forwardable),

		define(97, "use accounts level", levelAccounts, decodeUseAccountsLevel, useAccountsLevel.apply),
	)
}

// define returns the kind for commands of type C.
func define[C command](
	number uint8, name string, level uint64,
	decode func(*decoder) (C, error), apply func(C, *applyTx, stamp) (result, error), traits ...module.Trait,
) *kind {
	k := &kind{
		Kind:   module.Kind{Number: number, Name: name, Level: level, Type: reflect.TypeFor[C]()},
		decode: func(d *decoder) (command, error) { return decode(d) },
		apply:  func(c command, tx *applyTx, at stamp) (result, error) { return apply(c.(C), tx, at) },
	}
	for _, t := range traits {
		k.Traits |= t
	}
	return k
}

// adaptKind returns the kind for the commands of a module.
func adaptKind(k module.Kind) *kind {
	return &kind{
		Kind:   k,
		decode: func(d *decoder) (command, error) { return k.Decode(&d.Decoder) },
		apply: func(c command, tx *applyTx, at stamp) (result, error) {
			tx.Change = tx.change
			r, err := k.Apply(c, &tx.Tx, at)
			if r.Refusal == nil && tx.change != nil && (k.TrackedFrom == 0 || len(tx.change.Objects) > 0) {
				tx.changeDirty = true
			}
			return result{rejection: r.Refusal, index: r.Index, created: r.Created, more: r.More, reply: r.Reply}, err
		},
	}
}

// A kindTable holds all kinds of commands.
type kindTable struct {
	byNumber [256]*kind
	byType   map[reflect.Type]*kind
}

// kinds returns the table of all kinds. It is built on first use, when all modules have registered.
var kinds func() *kindTable

func init() { kinds = sync.OnceValue(newKindTable) } // An initializer would refer to itself.

func newKindTable() *kindTable {
	list := ownKinds()
	for _, m := range module.Registered() {
		for _, k := range m.Kinds {
			list = append(list, adaptKind(k))
		}
	}
	t := &kindTable{byType: map[reflect.Type]*kind{}}
	for _, k := range list {
		if t.byNumber[k.Number] != nil || t.byType[k.Type] != nil {
			panic(fmt.Sprintf("BUG: the number or type of kind %v is registered twice", k))
		}
		t.byNumber[k.Number], t.byType[k.Type] = k, k
	}
	return t
}

// kindOf returns the kind of c.
func kindOf(c command) *kind { return kinds().byType[reflect.TypeOf(c)] }

// kindByNumber returns the kind with the given number, or nil if there is none.
func kindByNumber(number uint8) *kind { return kinds().byNumber[number] }

func (k *kind) has(t module.Trait) bool { return k.Traits&t != 0 }

func (k *kind) String() string { return fmt.Sprintf("%d (%s)", k.Number, k.Name) }

// applyCommand applies c. An error means a storage failure; a rejected command is reported in the
// result.
func applyCommand(tx *applyTx, c command, at stamp) (result, error) {
	return kindOf(c).apply(c, tx, at)
}
