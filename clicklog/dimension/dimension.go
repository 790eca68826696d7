// Package dimension lists the attributes of clicks that reports can group and filter by.
//
// The column files, the reports, erasures, exports and the command line all derive their lists from one
// table. The ledger of sales can't, because it is replicated and its lists must never change. Its tests
// compare them with the table.
package dimension

import (
	"fmt"
	"slices"
	"strconv"

	"turnout/internal/ascii"
)

// An ID is the position of a dimension in the table. Files identify dimensions by name, but exports
// have a column for each in this order, so new dimensions go at the end.
type ID int

const (
	Country ID = iota
	Device
	OS
	Browser
	Language
	Referrer
	Variant
	UTMSource
	UTMMedium
	UTMCampaign
	UTMContent
	UTMTerm
	// Cost is stored like a dimension, but reports sum it and can't group or filter by it.
	Cost
	Sub1
	LastSub = Sub1 + maxSub - 1

	// Count is the number of IDs.
	Count = LastSub + 1
)

// maxSub is the number of sub-ID parameters, sub1 to sub20.
const maxSub = 20

// A Dimension is a row of the table.
type Dimension struct {
	Name string // as used in files, reports and exports
	// Parameter is true if the value is the click's query parameter of the same name.
	Parameter bool
	// Personal is true if the value is text that a visitor sent, which an erasure removes.
	Personal bool
	// Long is true if the short form of a conversion's click lacks the value. See click.Origin.
	Long bool
}

var table = func() [Count]Dimension {
	parameter := func(name string) Dimension { return Dimension{Name: name, Parameter: true, Personal: true} }
	t := [Count]Dimension{
		Country:     {Name: "country"},
		Device:      {Name: "device", Long: true},
		OS:          {Name: "os", Long: true},
		Browser:     {Name: "browser", Long: true},
		Language:    {Name: "language", Long: true, Personal: true},
		Referrer:    {Name: "referrer", Long: true, Personal: true},
		Variant:     {Name: "variant"},
		UTMSource:   parameter("utm_source"),
		UTMMedium:   parameter("utm_medium"),
		UTMCampaign: parameter("utm_campaign"),
		UTMContent:  parameter("utm_content"),
		UTMTerm:     parameter("utm_term"),
		Cost:        parameter("cost"),
	}
	for i := range ID(maxSub) {
		t[Sub1+i] = parameter("sub" + strconv.Itoa(int(i)+1))
	}
	return t
}()

// ids maps the names in the table to their IDs.
var ids = func() map[string]ID {
	ids := map[string]ID{}
	for id := range Count {
		ids[id.Name()] = id
	}
	return ids
}()

// Name returns the name of the dimension.
func (id ID) Name() string { return table[id].Name }

// Named returns the row with the given name, or the zero value if there is none.
func Named(name string) Dimension {
	if id, ok := ids[name]; ok {
		return table[id]
	}
	return Dimension{}
}

// maxParameterName is the maximum length of a parameter's name in the table.
const maxParameterName = 16

// OfParameter returns the ID for the named query parameter, ignoring ASCII case, and reports whether
// there is one.
func OfParameter(name []byte) (ID, bool) {
	var lower [maxParameterName]byte
	if len(name) > len(lower) {
		return 0, false
	}
	for i, c := range name {
		lower[i] = ascii.Lower(c)
	}
	id, ok := ids[string(lower[:len(name)])]
	return id, ok && table[id].Parameter
}

// Names returns the names of the dimensions that reports can group and filter by, which are all but
// [Cost].
func Names() []string {
	names := make([]string, 0, Count)
	for id := range Count {
		if id != Cost {
			names = append(names, id.Name())
		}
	}
	return names
}

// Parameters returns those of [Names] that come from a click's query parameters.
func Parameters() []string {
	return slices.DeleteFunc(Names(), func(name string) bool { return !Named(name).Parameter })
}

// Summary is like [Names], but has the single element "sub1 to sub20" for the sub-IDs. It is meant for
// help texts and error messages.
func Summary() []string {
	names := Names()
	first := slices.Index(names, Sub1.Name())
	return slices.Replace(names, first, first+maxSub, fmt.Sprintf("%s to %s", Sub1.Name(), LastSub.Name()))
}
