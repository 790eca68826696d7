//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"turnout/api"
	"turnout/scripts/freeport"
)

// apacheWords are the path segments of generated configurations. There are few of them, so that
// directives often overlap.
var apacheWords = []string{"tents", "boots", "maps"}

// An apacheSite is a generated configuration for one host.
type apacheSite struct {
	rand *rand.Rand
	host string
	// dir is the directory of the .htaccess file, as a URL path. It is empty if the file has virtual
	// hosts instead.
	dir  string
	file strings.Builder

	targets    int      // number of targets so far, which makes each unique
	exceptions []string // path prefixes that a rule exempts from the rules after it
}

func (s *apacheSite) pick(choices ...string) string { return choices[s.rand.IntN(len(choices))] }

func (s *apacheSite) printf(format string, args ...any) { fmt.Fprintf(&s.file, format+"\n", args...) }

func (s *apacheSite) target() string {
	s.targets++
	return fmt.Sprintf("https://shop.example/t%d", s.targets)
}

// writeDirectives writes n random directives for the directory dir. Patterns of rules start with
// anchor, which depends on the context.
func (s *apacheSite) writeDirectives(n int, dir, anchor string) {
	for range n {
		word, other := s.pick(apacheWords...), s.pick(apacheWords...)
		status := s.pick("301", "302", "307")
		switch s.rand.IntN(16) {
		case 0, 1:
			s.printf("Redirect %s %s%s %s", status, dir, s.pick(word, word+"/"+other), s.target())
		case 2:
			s.printf("Redirect %s %s%s/ %s%s", status, dir, word, s.target(), s.pick("/", ".pdf"))
		case 3:
			s.printf("RedirectMatch %s ^%s%s/(.+)$ %s/$1", status, dir, word, s.target())
		case 4, 5:
			s.printf("RewriteRule %s%s$ %s%s [R=%s,L%s]", anchor, s.pick(word, word+"/"+other), s.target(), s.pick("", "?ref=a"), status, s.pick("", ",QSA", ",QSD"))
		case 6:
			s.printf("RewriteRule %s%s/(.+)$ %s/$1 [R=%s,L]", anchor, word, s.target(), status)
		case 7:
			s.printf("RewriteRule %s$ %s [R=%s,L]", word, s.target(), status)
		case 8:
			s.printf(`RewriteRule %s%s\/?$ "%s" [R=%s,L]`, anchor, word, strings.NewReplacer(":", `\:`, "/", `\/`, ".", `\.`).Replace(s.target()), status)
		case 9:
			s.printf("RewriteRule %s%s/ - [L]", anchor, word)
			s.exceptions = append(s.exceptions, dir+word+"/")
		case 10:
			s.printf("RewriteRule %s%s/%s$ - [G]", anchor, word, other)
		case 11:
			s.printf("RewriteCond %%{HTTP_HOST} %s", s.pick("^site", "!^site", `^www\.`, `!^www\.`, "="+s.host))
			s.printf("RewriteRule %s%s/(.*)$ %s/$1 [R=%s,L]", anchor, word, s.target(), status)
		case 12:
			s.printf("ErrorDocument %s %s", s.pick("404", "404", "410"), s.target())
		case 13:
			s.printf("RewriteRule %s(.+)/%s$ %s/$1 [R=%s,L]", anchor, word, s.target(), status)
		default:
			tag := s.pick("IfDefine CLOSED", "IfDefine !CLOSED", "IfModule mod_rewrite.c", "IfModule !mod_alias.c", "IfVersion >= 2.4", "IfVersion < 2.3")
			s.printf("<%s>", tag)
			s.writeDirectives(1+s.rand.IntN(2), dir, anchor)
			s.printf("</%s>", strings.Fields(tag)[0])
		}
	}
}

// generateApacheSite returns a site whose files are served from root/HOST. Depending on the seed, it
// has an .htaccess file in that directory or below it, or virtual hosts for HTTP and HTTPS.
func generateApacheSite(seed int, root string) *apacheSite {
	s := &apacheSite{rand: rand.New(rand.NewPCG(uint64(seed), 0)), host: fmt.Sprintf("site%d.example", seed)}
	root = filepath.Join(root, s.host)
	if s.dir = []string{"/", "/go/", "", ""}[seed%4]; s.dir != "" {
		s.printf("RewriteEngine On\nRewriteBase %s", s.dir)
		s.writeDirectives(8, s.dir, "^")
		return s
	}
	s.printf("<VirtualHost *:80>\nServerName %s\nRedirect permanent / https://%[1]s/\n</VirtualHost>", s.host)
	s.printf("<VirtualHost *:443>\nServerName %s\nDocumentRoot %s\nRewriteEngine %s", s.host, root, s.pick("On", "On", "On", "Off"))
	s.writeDirectives(5, "/", "^/")
	if seed%4 == 3 {
		dir := s.pick("/", "/go/")
		s.printf("<Directory %s%s>\nRewriteEngine On", root, strings.TrimSuffix(dir, "/"))
		s.writeDirectives(4, dir, "^")
		s.printf("</Directory>")
	}
	s.printf("</VirtualHost>")
	return s
}

// TestCompareApache imports generated configurations, and compares Turnout's responses with those of
// a real Apache. They may differ only where the import has warned, or for a path that nearly names
// a link.
func TestCompareApache(t *testing.T) {
	const numSites = 80
	root := apacheDir(t)
	plain, secure := freeport.Address(), freeport.Address() // neither uses TLS
	config := "Listen " + plain + "\n"
	var sites []*apacheSite
	for seed := range numSites {
		s := generateApacheSite(seed, root)
		sites = append(sites, s)
		docs := filepath.Join(root, s.host)
		writeFile(t, filepath.Join(docs, "go", "index.txt"), "")
		if s.dir == "" {
			config += strings.NewReplacer("*:80", plain, "*:443", secure).Replace(s.file.String())
			continue
		}
		writeFile(t, filepath.Join(docs, s.dir, ".htaccess"), s.file.String())
		config += fmt.Sprintf("<VirtualHost %s>\nServerName %s\nDocumentRoot %s\n<Directory %[3]s>\nAllowOverride All\n</Directory>\n</VirtualHost>\n", secure, s.host, docs)
	}
	runApache(t, root, secure, config)
	n := startNode(t)
	theirs, ours := &rawClient{t: t, addr: secure}, &rawClient{t: t, addr: n.visitor}
	defer theirs.close()
	defer ours.close()

	var paths []string
	for _, dir := range []string{"/", "/go/"} {
		paths = append(paths, dir+"unknown")
		for _, word := range apacheWords {
			paths = append(paths, dir+word, dir+word+"/x/y", dir+"old-"+word)
			for _, other := range apacheWords {
				paths = append(paths, dir+word+"/"+other)
			}
		}
	}
	same, redirects, excused := 0, 0, 0
	for _, s := range sites {
		query := ""
		if s.dir != "" {
			query = "?domain=" + s.host
		}
		var result api.ImportResult
		if err := json.Unmarshal(n.call(200, "POST", "/v1/import"+query, s.file.String()), &result); err != nil {
			t.Fatal(err)
		}
		for i, path := range paths {
			query := []string{"", "?q=1"}[i%2]
			want, got := theirs.get(s.host, path+query), ours.get(s.host, path+query)
			switch {
			case got == want:
				same++
				if want.location != "" {
					redirects++
				}
			case result.Warned > 0 && slices.ContainsFunc(s.exceptions, func(prefix string) bool { return strings.HasPrefix(path, prefix) }),
				got.status != 404 && got == theirs.get(s.host, path+"/"+query):
				excused++
			default:
				t.Errorf("%s%s%s: Apache responds with %v, Turnout with %v\n%s%+v", s.host, path, query, want, got, &s.file, result.Errors)
			}
		}
	}
	t.Logf("%d equal responses, of which %d redirect; %d intended differences", same, redirects, excused)
	if redirects < same/4 || excused > same/20 {
		t.Error("the generated configurations compare too few redirects")
	}
	n.stop()
}
