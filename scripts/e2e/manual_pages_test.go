//go:build e2e

package e2e

// These values of manualPage.skipped explain why TestManual skips a block.
const (
	byPackageTest   = "scripts/package/test"
	byDeployTest    = "scripts/deploy"
	manualBenchmark = "a benchmark, which takes a quiet machine"
)

// summerDeal creates the link that most pages assume, and one click on it.
const summerDeal = `turnout links set go/summer-deal 'https://store.example/?cid={click_id}' --tag summer
cid=$(visit 'go/summer-deal?utm_source=google&utm_campaign=summer' | cut -d= -f2)
eventually has "$cid" api GET clicks
`

var manualPages = map[string]manualPage{
	"README.md": {
		ownNode: true,
		replace: []string{
			`make build && export PATH="$PWD/bin:$PATH"`, "",
			"go run . links", "turnout links",
			"go run . stats", "visit hello\neventually has '\"clicks\":1' turnout stats hello --json\nturnout stats",
		},
		after: "visit hello\neventually grep reasons clicks.ndjson\ncat clicks.ndjson",
		want:  []string{"created hello", "302 https://example.com/?cid=", "CLICKS", `"type":"click"`},
		skipped: map[string]string{
			"go run . demo": "TestDemo in scripts/browser", "scripts/release": byPackageTest, "sudo turnout setup": "scripts/package/test-setup",
			"sudo apt install": byPackageTest, "cat >turnout.env": byPackageTest, "sudo install": byPackageTest, "sudo turnout status": byPackageTest,
		},
	},
	"docs/alerts.md": {
		before: summerDeal + `api PATCH settings -d '{"private_networks":["127.0.0.1"]}'
eventually has go/summer-deal turnout top`,
		// The node's own admin API stands in for the webhook, and refuses the message.
		replace: []string{"https://hooks.slack.com/services/T0/B0/XYZ", "http://127.0.0.1:8081/livez", "turnout alerts test", "turnout alerts test 2>&1 || true"},
		want:    []string{"the webhook is set", "the server responded with 405", "muted alerts: TurnoutTwoVoters", "in the format json", "go/summer-deal"},
	},
	"docs/apps-and-previews.md": {
		before: `echo '{"applinks":{}}' >apple-app-site-association; echo '[{"relation":[]}]' >assetlinks.json`,
		after:  "for path in .well-known/apple-app-site-association .well-known/assetlinks.json robots.txt; do curl -s -H 'Host: go.example.com' localhost:8080/$path; done",
		want:   []string{`{"applinks":{}}`, `[{"relation":[]}]`, "Allow: /.well-known/", "Disallow: /"},
	},
	"docs/bans.md": {
		before: summerDeal,
		// A ban reaches the fraud engine a moment after its response.
		replace: []string{"turnout explain", `banned() { [[ $(turnout explain go/summer-deal --ip 203.0.113.7) = *banned:* ]]; }; eventually banned; turnout explain`},
		after:   "api GET bans",
		want:    []string{`"reason":"ticket 4711"`, "banned: 100 points", `"bans":[{"prefix":"203.0.113.7/32"`, `"bans":[]`},
	},
	"docs/benchmarks.md": {skipped: map[string]string{"scripts/bench": manualBenchmark}},
	"docs/click-ids.md": {
		before:  summerDeal,
		replace: []string{"6gvik8osg000000004000000040un7qhfcklh5jf", "$cid"},
		want:    []string{"valid", `{"id":`},
	},
	"docs/cluster.md": {
		ownNode: true,
		replace: []string{
			// TestDeclaredCluster starts three machines with identical settings.
			"--peers 10.0.0.1,10.0.0.2,10.0.0.3", "--peers 10.0.0.1 --voters 1 --cluster 10.0.0.1:8082",
			"turnout join-token --data-dir /var/lib/turnout", "join=$(turnout join-token --data-dir /var/lib/turnout)",
			"start --data-dir /var/lib/turnout --node-id b", "start_other --data-dir /var/lib/b --node-id b",
			"tj_…", `${join##* }
eventually eval 'turnout status | grep "^b .* voter"'
turnout links set before https://store.example/before
kill -9 $other`,
			"recover --data-dir /var/lib/turnout", "recover --data-dir /var/lib/turnout </var/lib/turnout/node-id",
		},
		before: "unit_flags='--cluster 10.0.0.1:8082'",
		after:  "turnout links set after https://store.example/after\nvisit before",
		want:   []string{"created before", "created after", "302 https://store.example/before"},
	},
	"docs/containers.md": {skipped: map[string]string{"skopeo": byDeployTest, "docker": "nobody: it takes Docker"}},
	"docs/conversions.md": {
		replace: []string{"turnout import conversions", `printf 'click_id,txid,payout,currency\n%s,order-2,5,EUR\n' $CID >december.csv` + "\nturnout import conversions"},
		after:   "eventually has order-2 api GET clicks\napi GET clicks",
		want:    []string{`"result":"booked"`, "https://go.example.com/_/postback?", `"txid":"order-1"`, `"txid":"order-2"`},
	},
	"docs/dead-targets.md": {
		before: summerDeal,
		after:  "api GET links/go/summer-deal",
		want:   []string{`"check_targets":"24h"`, `"fallback":"https://store.example/"`},
	},
	"docs/erasure.md": {
		before: summerDeal + `visit 'go/summer-deal?sub2=jo%40example.com'
visitor=$(api GET clicks | jq -r .visitor | tail -1)`,
		replace: []string{"d2ed611ff889f928", "$visitor"},
		after:   "api GET clicks",
		want:    []string{"sub2=jo%40example.com", `"state":"erased"`, "(purge)", `"visitor":""`},
	},
	"docs/explain.md": {
		before: `turnout links set go/summer https://store.example/ --rules '[{"when":{"country":["US"]},"target":"https://us.store.example/"}]' \
  --split '[{"target":"https://a.store.example/","weight":0},{"target":"https://b.store.example/?v={variant}&s={sub1}","weight":1}]'`,
		want: []string{"203.0.113.1, DE, desktop, Linux, Firefox, en", `exact link "go/summer" of "*"`, "score 0, valid", "- country: US; is DE",
			"> split       variant 1", "302 https://b.store.example/?v=1&s=ig (counts)", "ua_library: 100 points", "no link or default target matches"},
	},
	"docs/fraud.md": {
		before:  summerDeal,
		replace: []string{">/dev/null", "2>&1 >/dev/null"},
		want:    []string{`"block":["198.51.100.0/24"]`, "valid"},
	},
	"docs/git.md": {
		before: summerDeal,
		after:  "visit go/summer-deal",
		// The workflow has the same commands as the rest of the page.
		skipped: map[string]string{"name: links": "GitHub Actions"},
		want: []string{"update go/summer-deal", "it would be: 0 created, 1 updated", "0 created, 1 updated", "it would be: 0 created, 0 updated",
			"302 https://shop.example/"},
	},
	"docs/history.md": {
		before: summerDeal + `turnout links set go/deleted-deal https://store.example/deleted; turnout links rm go/deleted-deal
turnout links set go/summer-deal https://store.example/wrong
change=$(api GET changes | jq -r '.changes[0].id')`,
		replace: []string{"1766527931104032", "$change"},
		after:   "visit go/summer-deal\nvisit go/deleted-deal\ncat before.csv",
		want:    []string{"go/summer-deal", "would undo: ", "undone: 0 links restored, 1 reverted", "302 https://store.example/?cid=", "302 https://store.example/deleted", "slug"},
	},
	"docs/https.md": { // TestHTTPS covers this with an ACME server
		before: "set -- set _acme-challenge.example.com text; nsupdate() { cat; }",
		want:   []string{`"accept_terms":true`, "go.example.com", `update add _acme-challenge.example.com. 60 TXT "text"`},
	},
	"docs/kubernetes.md": {skipped: map[string]string{"helm": byDeployTest, "kubectl": byDeployTest}},
	"docs/limits.md": {
		after: "visit go/first-100",
		want:  []string{"max_clicks", `{"used":0,"leased":`, "changed go/first-100", "302 https://store.example/deal"},
	},
	"docs/links.md": {
		before: `printf 'slug,target\ngo/a,https://store.example/a\n' >links.csv`,
		after:  "visit go/summer-deal\nvisit go/a",
		want:   []string{"created go/summer-deal", `"query":"append"`, `"created":1`, "404", "302 https://store.example/a"},
	},
	"docs/sign-in.md": {
		replace: []string{"turnout token reset\n", "turnout token reset\n" +
			`refused() { ! api GET links; }; eventually refused && echo the old token is refused` + "\n" +
			`export TURNOUT_TOKEN=$(sudo cat /var/lib/turnout/admin.token)` + "\n"},
		after: "turnout tokens list\napi GET session/methods",
		want:  []string{"/#login=", "the old token is refused", "al_", `"client_secret":"encrypted:`, "ann", "https://go.example.com:8443/v1/session/sso"},
	},
	"docs/visitors.md": {
		// The node's own admin port stands in for a mirror that lacks the file.
		replace: []string{`"provider": "db-ip"`, `"provider": "db-ip", "url": "http://127.0.0.1:8081"`},
		after:   "eventually has 404 api GET geoip\napi GET geoip",
		want:    []string{`"provider":"db-ip"`, "status 404"},
	},
	"docs/operations.md": {
		after:   "ls",
		want:    []string{"SUCCESS", "turnout.backup"},
		skipped: map[string]string{"sudo useradd": byPackageTest},
	},
	"docs/outgoing-postbacks.md": {
		before: `api PATCH settings -d '{"private_networks":["10.0.0.0/8"]}'
cat >acme.conf <<'END'
pid /var/lib/nginx/acme.pid;
events {}
http { server { listen 10.0.0.2:8090; return 200; } }
END
nginx -c $PWD/acme.conf`,
		replace: []string{"https://acme.example/postback", "http://10.0.0.2:8090/postback"},
		want:    []string{"200 OK", `{"type":"sale","data":{"click":"test","amount":0.70,"currency":"USD"}}`, "200 OK", "PARTNER", "acme"},
	},
	"docs/partners.md": {
		replace: []string{"turnout statements\n", "eventually has '20.00 USD' turnout statements\nturnout statements\n"},
		after:   "ls",
		want:    []string{"199.95 USD  10%   20.00 USD   payable", "as paid for mia: 20.00 USD", "open", "mia.xlsx"},
	},
	"docs/regions.md": {
		before: `unit_flags='--cluster 10.0.0.2:8082'; systemctl start turnout
start_other --data-dir /var/lib/voter --cluster 10.0.0.1:8082
join=$(TURNOUT_TOKEN=$(cat /var/lib/voter/admin.token) turnout join-token --admin 127.0.0.1:9081)`,
		replace: []string{"8082 TOKEN --role replica", "8082 ${join##* } --role replica\neventually has replica turnout status\neventually api GET 'settings?consistent=true'"},
		want:    []string{"HTTP/1.1 201", "Turnout-Everywhere"},
		skipped: map[string]string{"go run ./scripts/regions": manualBenchmark},
	},
	"docs/rules.md": {
		after: "visit 'go/summer?src=ig'",
		want:  []string{"302 https://store.example/social"},
	},
	"docs/sinks.md": {skipped: map[string]string{"": "TestBrokers"}},
	"docs/stores.md": {
		// This function plays the store: it reports an order of $80, plus tax and shipping, from Mia's link.
		before: `buy() {
  jq -cn --arg page "/?$(visit mia | cut -d? -f2)" --arg now "$(date -u +%FT%TZ)" '{id: 5001, name: "#1001", financial_status: "paid",
    created_at: $now, updated_at: $now, currency: "USD", landing_site: $page, subtotal_price: "80.00", current_subtotal_price: "80.00",
    total_tax: "15.20", current_total_tax: "15.20", total_price: "100.15", current_total_price: "100.15"}' >order.json
  curl -fsS 127.0.0.1:8080/_/stores/shop -H 'Content-Type: application/json' -H 'X-Shopify-Topic: orders/paid' --data-binary @order.json \
    -H "X-Shopify-Hmac-SHA256: $(openssl dgst -sha256 -hmac the-secret-from-the-store -binary order.json | base64)"
  eventually has '"commission":"8.00"' api GET conversions
  month=$(api GET conversions | jq -r '.conversions[0].time[:7]')
}`,
		replace: []string{
			"turnout stores\n", "buy >&2\nturnout stores\n",
			"turnout statements\n", "turnout statements --month $month\n", // The month may have ended since the order.
			"2026-12", "$month",
		},
		after: `api GET "statements/mia?month=$month"; ls`,
		want:  []string{"https://go.example.com/_/stores/shop", "orders/paid", "created mia", "booked", "80.00 USD", "8.00 USD", `"paid":{"USD":"8.00"}`, "mia.xlsx"},
	},
	"docs/stats.md": {
		before: summerDeal + `printf 'Day,Campaign,Cost,Currency\n%s,summer,1.25,EUR\n' $(TZ=Europe/Berlin date +%F) >google.csv
eventually has '"clicks":1' api GET stats/links/go/summer-deal`,
		after: "turnout report --by utm_campaign\nls",
		want:  []string{"CLICKS", "COUNTRY", "DEVICE", "summer ", "1.25", "summer.xlsx"},
	},
	"docs/warehouses.md": { // TestClickHouse and TestClickHouseErasure run the SQL.
		ownNode: true,
		before:  "clickhouse-client() { cat; }",
		replace: []string{"turnout clicks erase --visitor d2ed611ff889f928", `export TURNOUT_TOKEN=$(cat turnout-data/admin.token)
api GET sinks
visit go/deal
eventually has visitor api GET clicks
turnout clicks erase --visitor "$(api GET clicks | jq -r .visitor)"`},
		after: "api GET sinks",
		want:  []string{"CREATE TABLE", "clickhouse://localhost:8123", "ALTER TABLE", `"name":"sales"`},
	},
	"docs/moving-in/cloudflare.md": {
		before:  "echo go.example.com/deal,https://store.example/deal >redirects.csv",
		replace: []string{"--old https://go.example.com", "--old http://localhost:8080"},
		after:   "visit deal",
		want:    []string{"301 https://store.example/deal"},
	},
	"docs/moving-in/haproxy.md": {
		before: `echo /go/deal https://store.example/deal >/etc/haproxy/links.map
cat >haproxy.cfg <<'END'
frontend map
  bind :80
  mode http
  http-request redirect location %[path,map(/etc/haproxy/links.map)] if { path,map(/etc/haproxy/links.map) -m found }
  http-request return status 404
END
haproxy -D -f haproxy.cfg
eventually curl -s 127.0.0.1:80`,
		after: "cat /etc/haproxy/links.map",
		want:  []string{"/go/deal https://store.example/deal"},
	},
	"docs/moving-in/nginx.md": {
		before: nginxOfTheManual + "nginx -g 'pid nginx.pid; error_log stderr;' -p .\neventually curl -s -H 'Host: go.example.com' 127.0.0.1/go/deal",
		after:  "cat /etc/nginx/links.conf",
		want:   []string{"$turnout_target", "https://store.example/deal"},
	},
	"docs/formats/apache.md": {
		before: `mount -t tmpfs tmpfs /etc/apache2; echo deal https://store.example/deal >/etc/apache2/links.txt
echo Redirect /old https://store.example/new >.htaccess`,
		replace: []string{"/var/www/html/", ""},
		after:   "visit old\nvisit go/deal",
		want:    []string{"302 https://store.example/new", "302 https://store.example/deal"},
	},
	"docs/formats/cloudflare.md": {
		before: "echo go.example.com/deal,https://store.example/deal >redirects.csv",
		after:  "cat redirects.csv",
		want:   []string{"go.example.com/deal,https://store.example/deal,301"},
	},
	"docs/formats/haproxy.md": {
		before: "echo /deal https://store.example/deal >/etc/haproxy/links.map",
		after:  "visit deal\nvisit other",
		want:   []string{"302 https://store.example/deal", "302 https://store.example/\n"},
	},
	"docs/formats/nginx.md": {before: nginxOfTheManual, after: "visit go/deal", want: []string{"302 https://store.example/deal"}},
	"docs/formats/redirects-file.md": {
		before: `echo /old /new >_redirects; printf '[[redirects]]\nfrom = "/a"\nto = "/b"\n' >netlify.toml`,
		after:  "host=www.example.com visit old\nhost=www.example.com visit a",
		want:   []string{"301 https://www.example.com/new", "301 https://www.example.com/b"},
	},
	"docs/formats/vercel.md": {
		before: `echo '{"redirects":[{"source":"/old/:path*","destination":"/new/:path*"}]}' >vercel.json
echo 'module.exports = {redirects: () => [{source: "/p/:id", destination: "/q/:id", permanent: false}]}' >next.config.js`,
		after: "host=www.example.com visit old/a/b\nhost=www.example.com visit p/7",
		want:  []string{"308 https://www.example.com/new/a/b", "307 https://www.example.com/q/7"},
	},
	"docs/formats/firebase.md": {
		before: `echo '{"hosting":{"redirects":[{"source":"/old/**","destination":"/new","type":302}]}}' >firebase.json`,
		after:  "host=www.example.com visit old/a",
		want:   []string{"302 https://www.example.com/new"},
	},
	"docs/formats/shorteners.md": {
		before: `printf 'keyword,url\na,https://store.example/a\n' >links.csv
echo '{"version":"1.0","links":[{"slug":"b","url":"https://store.example/b"}]}' >sink.json`,
		after: "visit a\nvisit b",
		want:  []string{"302 https://store.example/a", "301 https://store.example/b"},
	},
	"docs/formats/tables.md": {
		before: summerDeal + `turnout export -o links.xlsx; turnout links rm go/summer-deal
printf 'Keyword,Landing page\na,https://store.example/a\n' >campaign.csv
printf 'Click ID,Order,Commission (EUR)\n%s,7,12.50\n' "$(turnout links set b 'https://store.example/?cid={click_id}' >&2; visit b | cut -d= -f2)" >december.csv`,
		after: "visit go/summer-deal\nvisit a",
		want:  []string{"it would be: 1 booked", "302 https://store.example/?cid=", "302 https://store.example/a"},
	},
	"docs/formats/workers-kv.md": {
		before: `echo '[{"key":"deal","value":"https://store.example/deal"}]' >links.json`,
		after:  "visit any/deal\ncat links.json",
		want:   []string{"302 https://store.example/deal", `"deal"`},
	},
}

const nginxOfTheManual = `cat >/etc/nginx/nginx.conf <<'END'
events {}
http {
  map $uri $affiliate_url { /go/deal https://store.example/deal; }
  server {
    listen 80;
    server_name go.example.com;
    location /go/ { if ($affiliate_url) { return 302 $affiliate_url; } return 404; }
  }
}
END
`
