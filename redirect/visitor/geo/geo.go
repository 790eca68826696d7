package geo

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"turnout/internal/filewatch"
)

// Options configures [Databases]. At least one file must be set, unless AllowEmpty is.
type Options struct {
	Places   string // path of a country or city database; optional
	Networks string // path of an autonomous system database; optional
	// AllowEmpty permits opening without files, for a later call of [Databases.SetPlaces].
	AllowEmpty bool
	// Poll is how often the files are checked for changes. The default is 5 seconds, and a negative
	// value disables polling.
	Poll   time.Duration
	Logger *slog.Logger // if nil, log messages are discarded
}

// A Place is the location and network of an address. Unknown fields are zero. The strings point
// into a database, which is never modified.
type Place struct {
	Country string // ISO 3166-1 alpha-2 code
	Region  string // subdivision part of the ISO 3166-2 code, such as "CA" for US-CA
	City    string // English name
	ASN     uint32 // autonomous system number
}

// Databases looks up addresses in a location database and a network database. It implements
// [prometheus.Collector] and is safe for concurrent use.
type Databases struct {
	logger       *slog.Logger
	places       atomic.Pointer[file] // nil if not configured
	networks     *file                // nil if not configured
	lookupErrors atomic.Uint64

	mu sync.Mutex // serializes reloads

	stop func() // stops polling the files
}

// Open loads the files and watches them until Close is called. It returns an error if a file is
// invalid or lacks the expected kind of data.
func Open(o Options) (*Databases, error) {
	d := &Databases{logger: o.Logger}
	if d.logger == nil {
		d.logger = slog.New(slog.DiscardHandler)
	}
	if o.Places != "" {
		d.places.Store(placesFile(o.Places))
	}
	if o.Networks != "" {
		d.networks = &file{name: o.Networks, label: "asn", contents: "autonomous systems", isRelevant: func(p *Place) bool { return p.ASN != 0 }}
	}
	if len(d.files()) == 0 && !o.AllowEmpty {
		return nil, errors.New("open databases: no file is named")
	}
	if err := d.refresh(true); err != nil {
		return nil, fmt.Errorf("open databases: %w", err)
	}
	d.stop = filewatch.Poll(o.Poll, func() { _ = d.refresh(false) }) // refresh logs its errors
	return d, nil
}

func placesFile(path string) *file {
	return &file{name: path, label: "geoip", contents: "countries", isRelevant: func(p *Place) bool { return p.Country != "" }}
}

// CheckPlaces returns an error unless the file at path is a valid location database. The error doesn't
// contain the path of a readable file.
func CheckPlaces(path string) error {
	content, err := os.ReadFile(path)
	if err == nil {
		_, err = placesFile(path).validate(content)
	}
	return err
}

// SetPlaces replaces the location database with the file at path, or removes it if path is empty. On
// error, the previous database stays in use.
func (d *Databases) SetPlaces(path string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if path == "" {
		d.places.Store(nil)
		return nil
	}
	f := placesFile(path)
	if err := f.load(); err != nil {
		return err
	}
	d.places.Store(f)
	d.logLoaded(f)
	return nil
}

// Info describes a location database.
type Info struct {
	Type                  string // the vendor's name for it
	Built                 time.Time
	HasRegions, HasCities bool
}

// Fields returns which of "country", "region" and "city" the database provides.
func (i Info) Fields() []string {
	fields := []string{"country"}
	if i.HasRegions {
		fields = append(fields, "region")
	}
	if i.HasCities {
		fields = append(fields, "city")
	}
	return fields
}

// Places describes the location database in use, and reports whether there is one.
func (d *Databases) Places() (Info, bool) {
	f := d.places.Load()
	if f == nil {
		return Info{}, false
	}
	db := f.current.Load()
	return Info{Type: db.meta.DatabaseType, Built: db.meta.BuildTime().UTC(), HasRegions: db.hasRegions, HasCities: db.hasCities}, true
}

// Close stops watching the files. The databases remain usable.
func (d *Databases) Close() error {
	d.stop()
	return nil
}

// Reload loads all files again, even if they appear unchanged. It returns the errors of all files
// that could not be loaded.
func (d *Databases) Reload() error {
	err := d.refresh(true)
	if err != nil {
		return fmt.Errorf("reload databases: %w", err)
	}
	return nil
}

// Locate sets p to the location and network of a. If a is invalid or unknown, p is zero.
func (d *Databases) Locate(a netip.Addr, p *Place) {
	*p = Place{}
	if !a.IsValid() {
		return
	}
	a = a.Unmap()
	d.lookup(d.places.Load(), a, p)
	// Many network databases also have a country, such as the one where the network is registered.
	// Ignore it, because it may contradict the region and city.
	country := p.Country
	region := p.Region
	city := p.City
	d.lookup(d.networks, a, p)
	p.Country = country
	p.Region = region
	p.City = city
}

// lookup looks up a in f and stores the fields that it finds in p. Errors are counted in a metric.
// It does nothing if f is nil.
func (d *Databases) lookup(f *file, a netip.Addr, p *Place) {
	if f != nil && f.current.Load().locate(a, p) != nil {
		d.lookupErrors.Add(1)
	}
}

// refresh loads the files that have changed, or every file if all is set. When polling, an error is
// logged once per change of the file.
func (d *Databases) refresh(all bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	var errs []error
	for _, f := range d.files() {
		if !all && f.seen.Equal(filewatch.Stat(f.name)) {
			continue
		}
		if err := f.load(); err != nil {
			errs = append(errs, err)
			if f.current.Load() != nil {
				f.failures.Add(1)
				d.logger.Error("a new database can't be used; the old one stays in use", "file", f.name, "error", err)
			}
			continue
		}
		d.logLoaded(f)
	}
	return errors.Join(errs...)
}

func (d *Databases) logLoaded(f *file) {
	db := f.current.Load()
	d.logger.Info("database loaded", "file", f.name, "type", db.meta.DatabaseType, "built", db.meta.BuildTime().UTC(), "bytes", db.size)
	if f != d.networks && db.hasCities && !db.hasRegions {
		d.logger.Warn("the database has cities but no ISO codes of regions, so regions stay unknown and rules by region don't match", "file", f.name)
	}
}

// files returns the configured files.
func (d *Databases) files() []*file {
	var all []*file
	for _, f := range []*file{d.places.Load(), d.networks} {
		if f != nil {
			all = append(all, f)
		}
	}
	return all
}
