package api

import "time"

// GeoIP describes the country database of a node. It is the response to GET /v1/geoip.
type GeoIP struct {
	// Source is "flag" for the file of --geoip, "download", "bundled" or "none".
	Source  string    `json:"source"`
	Name    string    `json:"name,omitempty"` // from the database's metadata
	BuiltAt time.Time `json:"built_at,omitzero"`
	Fields  []string  `json:"fields"` // which of country, region and city the database provides
	// Credit must be shown next to the data. It is nil if no such requirement is known.
	Credit *Credit `json:"credit"`

	Update *GeoIPUpdate `json:"update,omitempty"` // nil without the setting geoip
}

// A Credit is an attribution that a license requires.
type Credit struct {
	Text string `json:"text"`
	URL  string `json:"url"`
}

// A GeoIPUpdate describes the cluster's downloads. A time is zero until the event has happened.
type GeoIPUpdate struct {
	Provider     string    `json:"provider"`
	DownloadedAt time.Time `json:"downloaded_at,omitzero"`
	CheckedAt    time.Time `json:"checked_at,omitzero"`
	NextCheckAt  time.Time `json:"next_check_at,omitzero"`
	Error        string    `json:"error,omitempty"` // why the last download, or this node's copy, failed
}
