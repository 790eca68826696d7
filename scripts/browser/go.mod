module turnout/scripts/browser

go 1.26.0

require (
	github.com/chromedp/cdproto v0.159.0
	github.com/chromedp/chromedp v0.22.0
	github.com/google/go-cmp v0.7.0
	github.com/makiuchi-d/gozxing v0.1.1
	go.yaml.in/yaml/v3 v3.0.5
	turnout v0.0.0
)

require github.com/go-jose/go-jose/v4 v4.1.9 // indirect

require (
	github.com/go-json-experiment/json v0.0.0-20260213210345-44df1a37e875 // indirect
	github.com/stripe/stripe-go/v85 v85.2.0 // indirect
	golang.org/x/text v0.45.0 // indirect
	golang.org/x/xerrors v0.0.0-20200804184101-5ec99f83aff1 // indirect
)

// The tests start nodes with turnout/scripts/testnode.
replace turnout => ../..
