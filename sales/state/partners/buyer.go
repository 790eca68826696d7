package partners

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"slices"
	"strings"
)

// An addressIndex finds partners by keyed hashes of their email addresses. Its key is random, and only in memory.
type addressIndex struct {
	key   []byte
	names map[string][]string
}

func newAddressIndex(entries map[string]Entry) *addressIndex {
	x := &addressIndex{key: []byte(rand.Text()), names: map[string][]string{}}
	add := func(name, address string) {
		if address != "" {
			hash := x.hash(address)
			x.names[hash] = append(x.names[hash], name)
		}
	}
	for name, e := range entries {
		add(name, e.Value.Email)
		if payout := e.Value.Payout; payout != nil {
			add(name, payout.Email)
		}
	}
	return x
}

// hash returns the same value for the usual spellings of one mailbox. It ignores case, a suffix such as +shop,
// and the dots in a Gmail address.
func (x *addressIndex) hash(address string) string {
	local, domain, _ := strings.Cut(strings.ToLower(strings.TrimSpace(address)), "@")
	local, _, _ = strings.Cut(local, "+")
	if domain == "gmail.com" || domain == "googlemail.com" {
		local, domain = strings.ReplaceAll(local, ".", ""), "gmail.com"
	}
	mac := hmac.New(sha256.New, x.key)
	mac.Write([]byte(local + "@" + domain))
	return string(mac.Sum(nil))
}

// WithAddress returns the sorted names of the partners that have one of the addresses as their email address, or
// in their payout details.
func (p *Partners) WithAddress(addresses []string) (names []string) {
	x := p.summary.Load().addresses()
	for _, address := range addresses {
		names = append(names, x.names[x.hash(address)]...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
