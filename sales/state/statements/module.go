package statements

import "turnout/raftstore/module"

// Of returns the Statements of a store.
func Of(h module.Host) *Statements { return module.Of[*Statements](h) }

func init() {
	module.Register(module.Module{
		New: func(log module.Log) any { return New(log) },
		Kinds: []module.Kind{
			module.Define(80, "pay statements", module.LevelLedger, DecodePay, Pay.Apply, module.Slow).TrackFrom(module.LevelCredit),
			module.Define(81, "reopen statement", module.LevelLedger, DecodeReopen, Reopen.Apply, module.Slow).TrackFrom(module.LevelCredit),
			module.Define(87, "set calendar", module.LevelCredit, DecodeSetCalendar, SetCalendar.Apply, module.Slow),
			module.Define(95, "create payout", module.LevelCredit, DecodeCreatePayout, CreatePayout.Apply, module.Slow).TrackFrom(module.LevelCredit),
			module.Define(96, "close payout", module.LevelCredit, DecodeClosePayout, ClosePayout.Apply, module.Slow).TrackFrom(module.LevelCredit),
			module.Define(100, "record payment", module.LevelAccounts, decodeCommand[RecordPayment], RecordPayment.Apply).TrackFrom(module.LevelAccounts),
			module.Define(101, "return transfer", module.LevelAccounts, decodeCommand[ReturnTransfer], ReturnTransfer.Apply).TrackFrom(module.LevelAccounts),
			module.Define(102, "adjust account", module.LevelAccounts, decodeCommand[Adjust], Adjust.Apply).TrackFrom(module.LevelAccounts),
		},
		Buckets: []module.Bucket{
			{Number: 31, Name: Bucket, Level: module.LevelLedger, Check: Check},
		},
		Revert:       map[string]module.Reverter{PaymentKind: module.Irreversible, PayoutKind: module.Irreversible, AccountKind: module.Irreversible},
		AfterRestore: afterRestore,
	})
}
