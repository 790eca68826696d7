package main

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// newTLSServers returns Turnout, nginx and Caddy, which all serve HTTPS with c once they are started.
func (s *settings) newTLSServers(c *certificate) (*turnoutServer, *nginxServer, *caddyServer) {
	return &turnoutServer{bin: s.turnout, args: []string{"--listen-tls", "127.0.0.1:0", "--tls-cert", c.cert, "--tls-key", c.key}},
		&nginxServer{process: process{name: "nginx map, buffered access log"}, accessLog: "buffered", cert: c},
		&caddyServer{process: process{name: "Caddy map, no log"}, cert: c}
}

// tlsAddr returns the TLS address of srv, or "" if it has none.
func tlsAddr(srv server) string {
	switch srv := srv.(type) {
	case controlRun:
		return tlsAddr(srv.server)
	case *turnoutServer:
		return srv.ListenTLS
	case *nginxServer:
		return srv.tlsAddr
	case *caddyServer:
		return srv.tlsAddr
	}
	return ""
}

// A certificate holds the paths of a PEM certificate and its private key.
type certificate struct {
	cert, key string
	keyHash   string // base64 SHA-256 of the public key, with which Chromium accepts the certificate
}

// chainSizes holds the sizes of the certificates in Let's Encrypt's default ECDSA chain, in bytes, starting with the leaf.
var chainSizes = []int{930, 655, 682, 1140}

// newChain returns a PEM chain for go.example.com with about the sizes of chainSizes, and the key of its leaf.
func newChain() (chain []byte, key *ecdsa.PrivateKey, err error) {
	var issuer *x509.Certificate
	for i, size := range slices.Backward(chainSizes) {
		issuerKey := key
		if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
			return nil, nil, err
		}
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: fmt.Sprint("Benchmark ", i)}, DNSNames: []string{"go.example.com"},
			NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour), IsCA: i > 0, BasicConstraintsValid: true,
			IssuingCertificateURL: []string{"http://ca.example/"},
		}
		var der []byte
		for len(der) < size {
			if der, err = x509.CreateCertificate(rand.Reader, template, cmp.Or(issuer, template), &key.PublicKey, cmp.Or(issuerKey, key)); err != nil {
				return nil, nil, err
			}
			template.IssuingCertificateURL[0] += "pad"
		}
		chain, issuer = append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), chain...), template
	}
	return chain, key, nil
}

// newCertificate writes a chain from newChain and its key to dir.
func newCertificate(dir string) (*certificate, error) {
	chain, key, err := newChain()
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		return nil, err
	}
	hash := sha256.Sum256(public)
	c := &certificate{filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), base64.StdEncoding.EncodeToString(hash[:])}
	if err := os.WriteFile(c.cert, chain, 0o600); err != nil {
		return nil, err
	}
	return c, os.WriteFile(c.key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600)
}
