package browser

import (
	"bytes"
	"image/png"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/makiuchi-d/gozxing"
	"github.com/makiuchi-d/gozxing/qrcode"
)

// decodeQRCode returns the text of the QR code in a PNG file.
func decodeQRCode(t *testing.T, file []byte) string {
	t.Helper()
	picture, err := png.Decode(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	bitmap, err := gozxing.NewBinaryBitmapFromImage(picture)
	if err != nil {
		t.Fatal(err)
	}
	result, err := qrcode.NewQRCodeReader().Decode(bitmap, nil)
	if err != nil {
		t.Fatalf("the QR code can't be read: %v", err)
	}
	return result.GetText()
}

// scanQRCode decodes a screenshot of the page's first QR code.
func (p *page) scanQRCode() string {
	p.t.Helper()
	p.waitFor(`document.querySelector(".qr")`)
	file, err := chromedp.Run(p.ctx, chromedp.Screenshot(chromedp.CSS(".qr")))
	if err != nil {
		p.t.Fatal(err)
	}
	return decodeQRCode(p.t, file)
}

func TestQRCodesCanBeScanned(t *testing.T) {
	const address = "https://go.example.com/go/summer"
	p := openPage(t)
	p.signIn(startNode(t))
	p.run(`(await find.module("ui/qr.js")).openQRDialog(` + quoted(address) + `, "go/summer")`)
	if got := p.scanQRCode(); got != address {
		t.Errorf("the code on the screen contains %q, want %q", got, address)
	}
	p.checkAccessibility("qr-dialog")

	p.click("Download SVG")
	path := p.run(`return document.querySelector(".qr path").getAttribute("d")`)
	if file := p.download(); file.Name != "qr-go-summer.svg" || !bytes.Contains(file.Content, []byte(`<path d="`+path+`"/>`)) {
		t.Errorf("%s differs from the code on the screen:\n%s", file.Name, file.Content)
	}
	for _, text := range []string{"a", "https://go.example.com/é?x=" + xssPayload, strings.Repeat("x", 600)} {
		p.fill("Address", text)
		p.click("Download PNG")
		if got := decodeQRCode(t, p.download().Content); got != text {
			t.Errorf("the file contains %q, want %q", got, text)
		}
	}
	p.fill("Address", strings.Repeat("x", 2332))
	p.waitText("too long for a QR code")
}
