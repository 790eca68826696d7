package partners

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"turnout/internal/record"
	"turnout/sales/state/conversions"
)

// The first byte of a key in DeliveriesBucket identifies the kind of record. The comments show the
// rest of the key, and the value. Numbers are u64, big endian.
const (
	keyUnrouted = iota // number → Unrouted
	keyDeferred        // number → Unrouted
	keyWaiting         // partner · 0x00 · number → Postback
	keyRefused         // partner · 0x00 · number → Refusal
	keyCounts          // partner → Counts
)

func unroutedPrefix(deferred bool) []byte {
	if deferred {
		return []byte{keyDeferred}
	}
	return []byte{keyUnrouted}
}

func partnerPrefix(kind byte, partner string) []byte {
	return append(append([]byte{kind}, partner...), 0)
}

func numberKey(prefix []byte, number uint64) []byte {
	return binary.BigEndian.AppendUint64(bytes.Clone(prefix), number)
}

func countsKey(partner string) []byte { return append([]byte{keyCounts}, partner...) }

// numberOf returns the number at the end of key, or 0 if key is too short.
func numberOf(key []byte) uint64 {
	if len(key) < 9 {
		return 0
	}
	return binary.BigEndian.Uint64(key[len(key)-8:])
}

func decodeUnrouted(key, body []byte) (Unrouted, error) {
	d := record.Decode(body)
	v := Unrouted{Pending: conversions.ReadPending(&d), Deferred: key[0] == keyDeferred}
	v.Number = numberOf(key)
	if d.Err() == nil && len(d.Rest()) > 0 {
		v.Former = d.Name("former partner")
	}
	return v, d.Done()
}

func (v *Postback) append(dst []byte) []byte {
	return record.AppendTime(record.AppendBytes(conversions.AppendPending(dst, &v.Pending), v.Origin), v.Since)
}

func readPostback(key []byte, d *record.Decoder) Postback {
	v := Postback{Pending: conversions.ReadPending(d)}
	if origin := d.Bytes("click"); len(origin) > 0 {
		v.Origin = bytes.Clone(origin)
	}
	v.Since, v.Number = d.Time("time"), numberOf(key)
	return v
}

func decodePostback(key, body []byte) (Postback, error) {
	d := record.Decode(body)
	v := readPostback(key, &d)
	return v, d.Done()
}

func (v *Refusal) append(dst []byte) []byte {
	return record.AppendString(record.AppendTime(v.Postback.append(dst), v.At), v.Response)
}

func decodeRefusal(key, body []byte) (Refusal, error) {
	d := record.Decode(body)
	v := Refusal{Postback: readPostback(key, &d), At: d.Time("time"), Response: d.String("answer")}
	return v, d.Done()
}

func (c *Counts) append(dst []byte) []byte {
	for _, n := range []uint64{c.Waiting, c.Sent, c.Refused, c.Kept} {
		dst = binary.AppendUvarint(dst, n)
	}
	return record.AppendTime(record.AppendString(record.AppendTime(dst, c.RefusedAt), c.Problem), c.Since)
}

func decodeCounts(body []byte) (Counts, error) {
	d := record.Decode(body)
	c := Counts{
		Waiting: d.Uvarint("number of postbacks"), Sent: d.Uvarint("number of postbacks"), Refused: d.Uvarint("number of postbacks"),
		Kept: d.Uvarint("number of postbacks"), RefusedAt: d.Time("time"), Problem: d.String("problem"), Since: d.Time("time"),
	}
	return c, d.Done()
}

// CheckDelivery returns an error if key and body are not a valid record of DeliveriesBucket.
func CheckDelivery(key, body []byte) (err error) {
	switch key[0] {
	case keyUnrouted, keyDeferred:
		_, err = decodeUnrouted(key, body)
	case keyWaiting:
		_, err = decodePostback(key, body)
	case keyRefused:
		_, err = decodeRefusal(key, body)
	case keyCounts:
		_, err = decodeCounts(body)
	default:
		err = fmt.Errorf("%w: key %q of a postback", record.ErrCorrupt, key)
	}
	return err
}
