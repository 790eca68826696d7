package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"turnout/docs"
)

// A front is a way in which visitors reach a cluster.
type front struct {
	name    string  // for the -balancers flag
	heading string  // of the section of docs/in-front.md that has its configuration, or "" for no load balancer
	share   float64 // of a core, for each node
	tls     bool    // whether the nodes do the handshakes
}

var fronts = []front{
	{"nginx", "nginx", 0.02, false},
	{"haproxy", "HAProxy", 0.02, false},
	{"haproxy-tcp", "HAProxy with TLS on the nodes", 0.06, true},
	{"none", "", 0.15, true},
}

// parseFronts is like parseProtocols, for fronts.
func parseFronts(list string) (chosen []front, err error) {
	for item := range strings.SplitSeq(list, ",") {
		name, share, hasShare := strings.Cut(item, ":")
		i := slices.IndexFunc(fronts, func(f front) bool { return f.name == name })
		if i < 0 {
			return nil, fmt.Errorf("%q is not nginx, haproxy, haproxy-tcp or none", name)
		}
		f := fronts[i]
		if hasShare {
			if f.share, err = parseShare(share); err != nil {
				return nil, err
			}
		}
		chosen = append(chosen, f)
	}
	return chosen, nil
}

// config returns the first code block of the front's section in the manual.
func (f front) config() (string, error) {
	page, err := docs.Manual.ReadFile("in-front.md")
	if err != nil {
		return "", err
	}
	_, section, _ := strings.Cut(string(page), "## "+f.heading+"\n")
	parts := strings.Split(section, "```")
	if len(parts) < 3 {
		return "", fmt.Errorf("docs/in-front.md has no code block under %q", f.heading)
	}
	_, block, _ := strings.Cut(parts[1], "\n")
	return block, nil
}

// nginxFrame is the format string for the nginx.conf around the manual's configuration.
const nginxFrame = `
daemon off;
worker_rlimit_nofile 65536;
pid %[1]s/nginx.pid;
error_log %[1]s/error.log;
events { worker_connections 16384; }
http {
access_log off;
%[2]s
}
`

// start runs the load balancer on serverCore, with only the addresses in its configuration changed. It returns the
// address for visitors. Without a load balancer, that is the last node's.
func (f front) start(dir string, nodes []*turnoutServer) (addr string, stop func(), err error) {
	if f.heading == "" {
		return nodes[len(nodes)-1].ListenTLS, func() {}, nil
	}
	config, err1 := f.config()
	addr, err2 := freeAddr()
	secure, err3 := freeAddr()
	if err := errors.Join(err1, err2, err3); err != nil {
		return "", nil, err
	}
	addresses := []string{"listen 80", "listen " + addr, "bind :80", "bind " + addr, "bind :443", "bind " + secure}
	for i, n := range nodes {
		addresses = append(addresses, fmt.Sprintf("10.0.0.%d:80", i+1), n.Listen, fmt.Sprintf("10.0.0.%d:443", i+1), n.ListenTLS)
	}
	config = strings.NewReplacer(addresses...).Replace(config)
	path := filepath.Join(dir, f.name+".conf")
	cmd := daemon("taskset", "-c", serverCore, "haproxy", "-db", "-f", path)
	if f.name == "nginx" {
		config, cmd = fmt.Sprintf(nginxFrame, dir, config), daemon("taskset", "-c", serverCore, "nginx", "-p", dir, "-c", path)
	}
	if err := os.WriteFile(path, []byte(config), 0o644); err != nil {
		return "", nil, err
	}
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		return "", nil, err
	}
	if f.tls {
		addr = secure
	}
	if err := waitFor("load balancer", func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	}); err != nil {
		terminate(cmd)
		return "", nil, err
	}
	return addr, func() { terminate(cmd) }, nil
}
