package statements

import (
	"bytes"
	"encoding/binary"
	"time"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/sales/state/commission"
)

// AppendTerms appends the encoding of t to dst.
func AppendTerms(dst []byte, t *commission.Terms) []byte {
	months := int64(-1)
	if t.RenewalMonths != nil {
		months = int64(*t.RenewalMonths)
	}
	dst = record.AppendString(record.AppendString(record.AppendString(dst, string(t.Percent)), string(t.Amount)), t.Currency)
	return record.AppendBool(binary.AppendVarint(binary.AppendUvarint(dst, uint64(t.HoldDays)), months), t.RoundDown)
}

// ReadTerms reads a value written by [AppendTerms].
func ReadTerms(d *record.Decoder) commission.Terms {
	t := commission.Terms{
		Percent: money.Amount(d.String("percentage")), Amount: money.Amount(d.String("amount")), Currency: d.String("currency"),
		HoldDays: int(d.Uvarint("holding period")),
	}
	if months := d.Varint("months of renewals"); months >= 0 {
		t.RenewalMonths = new(int(months))
	}
	t.RoundDown = d.Bool("rounding")
	if t.Percent == "" && len(t.Currency) != 3 {
		d.Fail("terms of a commission")
	}
	return t
}

func appendFormerTerms(dst []byte, t *commission.Terms) []byte {
	if t == nil {
		return dst
	}
	return AppendTerms(dst, t)
}

func decodeFormerTerms(body []byte) (*commission.Terms, error) {
	if len(body) == 0 {
		return nil, nil
	}
	d := record.Decode(body)
	t := ReadTerms(&d)
	return &t, d.Done()
}

func termsKey(partner string, at time.Time) []byte {
	return binary.BigEndian.AppendUint64(partnerKey(keyTerms, partner), uint64(max(at.UnixMicro(), 0)))
}

// ChangeTerms records that a partner's terms changed at the given time, so that a sale that is
// attributed later gets the terms of its own time. Nil terms mean no commission. ChangeTerms does
// nothing if the terms are equal. It must be called while a command is applied.
func ChangeTerms(tx *module.Tx, partner string, from, to *commission.Terms, at time.Time) error {
	v := viewOf(tx.Bolt)
	key := termsKey(partner, at)
	body := appendFormerTerms(nil, from)
	if bytes.Equal(body, appendFormerTerms(nil, to)) || v.Get(key) != nil {
		return nil
	}
	return tx.Put(v.Bucket, key, body)
}

// FormerTerms returns the terms that a partner had at the given time, which are nil for no commission.
// If changed is false, the partner's current terms apply instead.
func FormerTerms(tx *module.Tx, partner string, at time.Time) (t *commission.Terms, changed bool, err error) {
	// Stores report whole seconds. An order in the second of a change gets the new terms.
	if at.Nanosecond() == 0 {
		at = at.Add(time.Second - time.Microsecond)
	}
	k, v := viewOf(tx.Bolt).Cursor().Seek(termsKey(partner, at.Add(time.Microsecond)))
	if !bytes.HasPrefix(k, partnerKey(keyTerms, partner)) {
		return nil, false, nil
	}
	body, err := record.Unseal(k, v)
	if err == nil {
		t, err = decodeFormerTerms(body)
	}
	return t, true, err
}
