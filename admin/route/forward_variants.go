package route

import (
	"encoding/json"
	"strconv"

	"turnout/api"
)

// withoutVariantIDs returns the body of a request that writes a link, in the form that a leader from
// before variant IDs accepts. Upgraded nodes return an ID with every variant, so clients send IDs back
// even if their positions imply them. It fails if a variant has a name or another ID than its position.
// A malformed body is returned unchanged, for the leader to refuse.
func withoutVariantIDs(body []byte, leader string) ([]byte, error) {
	var fields map[string]json.RawMessage
	var split []map[string]json.RawMessage
	if json.Unmarshal(body, &fields) != nil || json.Unmarshal(fields["split"], &split) != nil {
		return body, nil
	}
	changed := false
	for i, variant := range split {
		for field, implied := range map[string]string{"id": strconv.Itoa(i), "name": `""`} {
			value, sent := variant[field]
			if sent && string(value) != implied && string(value) != "null" {
				return nil, api.NewProblem(api.KindUpgradePending,
					"variants can be named, reordered or removed once all nodes have been upgraded, including node %q; a weight of 0 works already", leader)
			}
			delete(variant, field)
			changed = changed || sent
		}
	}
	if !changed {
		return body, nil
	}
	fields["split"] = api.Encode(split)
	return api.Encode(fields), nil
}
