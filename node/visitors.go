package node

import (
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"turnout/node/certificates"
	"turnout/node/datadir"
	"turnout/node/geoip"
	"turnout/node/publicsite"
	"turnout/raftstore/state/limits"
	"turnout/raftstore/state/targets"
	"turnout/redirect"
	"turnout/redirect/h3"
	"turnout/redirect/visitor"
	"turnout/redirect/visitor/geo"
)

// openGeoDatabases opens the GeoIP and ASN databases. Without --geoip, it uses the cluster's download
// or the bundled database, if there is one.
func (n *Node) openGeoDatabases() (err error) {
	n.geoDatabases, err = geo.Open(geo.Options{
		Places:     n.options.GeoIP,
		Networks:   n.options.ASN,
		AllowEmpty: true,
		Logger:     n.logger.With("component", "redirect"),
	})
	if err != nil {
		return err
	}
	n.addReloadable(n.geoDatabases)
	executable, _ := os.Executable() // without it, only the system's directory is searched
	n.geoip = geoip.Open(geoip.Options{
		Dir:       n.dir.File("geoip"),
		Databases: n.geoDatabases,
		Fixed:     n.options.GeoIP != "",
		Bundled:   geoip.FindBundled(executable),
		Store:     n.store,
		IsLeader:  n.isLeader,
		Decrypt:   n.secrets.DecryptSetting,
		Peers:     n.otherMembers,
		Call: func(ctx context.Context, node, path string) (*http.Response, error) {
			return n.network.CallService(ctx, node, "geoip", path, nil)
		},
		Version: n.version,
		Logger:  n.logger.With("component", "geoip"),
		Now:     time.Now,
	})
	n.network.OnService("geoip", n.geoip)
	return nil
}

// missingGeoFields returns the geographic fields that this node can't determine. The result maps each
// field to instructions for providing it. The console shows them, so they must make sense without a shell.
func (n *Node) missingGeoFields() map[string]string {
	remedy := "an admin can choose a database with %s in the settings"
	if n.options.GeoIP != "" {
		remedy = "whoever runs Turnout can set its start option --geoip to a database with %s"
	}
	missing := map[string]string{}
	info, ok := n.geoDatabases.Places()
	if !ok && n.options.CountryHeader == "" {
		missing["country"] = fmt.Sprintf(remedy, "countries")
	}
	if !ok || !info.HasRegions {
		missing["region"] = fmt.Sprintf(remedy, "ISO codes of regions") + ", such as MaxMind's GeoLite2-City"
	}
	if !ok || !info.HasCities {
		missing["city"] = fmt.Sprintf(remedy, "cities")
	}
	if n.options.ASN == "" {
		missing["asn"] = "whoever runs Turnout can add a database of networks with its start option --asn"
	}
	return missing
}

// openRedirect creates the server that handles visitors' requests.
func (n *Node) openRedirect() error {
	ro, err := n.redirectOptions()
	if err != nil {
		return err
	}
	n.publicSite = publicsite.New(n.store) // openAdmin supplies its handler
	ro.Site = n.publicSite
	n.redirect, err = redirect.New(ro, n.store, n.clicks)
	return err
}

// openHTTP3 opens the UDP port that has the same address as the TLS listener. HTTP/3 is optional, so
// the node only warns if it can't open the port. UDP has no PROXY header, so that setting disables it.
func (n *Node) openHTTP3() error {
	if n.tlsListener == nil || !n.options.HTTP3 || n.options.ProxyProtocol {
		return nil
	}
	addr, ok := n.tlsListener.Addr().(*net.TCPAddr)
	if !ok {
		return nil
	}
	socket, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr.AddrPort()))
	if err != nil {
		n.logger.Warn("can't open the UDP port for HTTP/3, so visitors use TCP only; --http3=false turns HTTP/3 off", "error", err)
		return nil
	}
	n.cleanups = append(n.cleanups, func() error { return ignoreError(socket.Close(), net.ErrClosed) })
	secret, err := datadir.ReadOrCreate(n.dir.File("http3.key"), rand.Text())
	if err != nil {
		n.logger.Warn("can't keep a key for HTTP/3, so open connections will time out after a crash", "error", err)
		secret = rand.Text()
	}
	n.http3, err = h3.New(socket, n.redirect, n.certificates, secret)
	return err
}

// describeOverload returns how many visitors this node is turning away and how many cores it lacks, or
// "" if it is not overloaded.
func (n *Node) describeOverload() string {
	s := n.redirect.Overload().Status(time.Now())
	if s.Lost == 0 {
		return ""
	}
	return fmt.Sprintf("it turns away %.0f of %.0f new visitors a second, and needs about %.1f more cores",
		math.Ceil(s.Lost), math.Ceil(s.Lost+s.Served), math.Ceil(s.MissingCores*10)/10)
}

func (n *Node) redirectOptions() (ro redirect.Options, err error) {
	o := n.options
	ro = redirect.Options{
		Logger:          n.logger.With("component", "redirect"),
		IDs:             n.signer.IDs,
		Secrets:         n.store.Secrets,
		Limits:          limits.Of(n.store).Leases(),
		TrustedProxies:  o.Parsed.TrustedProxies,
		OwnAddresses:    o.Parsed.OwnAddresses,
		ProxyProtocol:   o.ProxyProtocol,
		NoFastPath:      !o.FastPath,
		CheapHandshakes: o.CheapHandshakes,
		AppendBlocks:    n.clicks.AppendWaitsForDisk(),
		Locator:         n.geoDatabases,
		CountryHeader:   o.CountryHeader,
		Stalled:         n.clicks.Stalled,
		Stale:           n.checkLeaderContact,
		Fraud:           n.fraud,
		Broken:          targets.Of(n.store).WhyBroken,
		Postbacks:       n.postbackHandler,
		PostbackLog:     n.postbackLog,
		Stores:          n.storeEvents,
		Ready:           n.checkVisitorsReady,
		Certificates:    n.certificates,
	}
	if n.tlsListener != nil {
		if _, ro.TLSPort, err = net.SplitHostPort(n.tlsListener.Addr().String()); err != nil {
			return ro, err
		}
	}
	if ro.Policy, err = redirect.ParsePolicy(o.OnLogFailure); err != nil {
		return ro, err
	}
	for _, name := range o.DropParameters {
		ro.DropParameters = append(ro.DropParameters, strings.ToLower(name))
	}
	if ro.IPPrivacy, err = visitor.ParsePrivacy(o.IPPrivacy); err != nil {
		return ro, err
	}
	if ro.IPPrivacy == visitor.Hash {
		if ro.IPHashKey, err = n.dir.IPKey(); err != nil {
			return ro, err
		}
	}
	return ro, nil
}

// openCertificates loads the visitors' certificates from files and creates the manager for
// certificates obtained through ACME.
func (n *Node) openCertificates() (err error) {
	if n.certificates, err = n.openCertificateFiles("visitors", n.options.CertificatePairs()); err != nil {
		return err
	}
	n.acme = certificates.New(certificates.Options{
		NodeID:      n.id,
		Version:     n.version,
		Store:       n.store,
		Publish:     func(o *redirect.ACMECertificates) { n.certificates.SetACME(o) },
		Keys:        n.secrets,
		Progress:    n.network.Progress,
		DNSCommand:  n.options.DNSCommand,
		HTTP:        n.options.Listen != "",
		TLS:         n.tlsListener != nil,
		CurlCommand: n.adminAPI.Curl,
		Logger:      n.logger.With("component", "certificates"),
	})
	return nil
}
