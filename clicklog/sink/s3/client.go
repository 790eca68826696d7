package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"turnout/clicklog/sink/sinkerr"
)

// A client is a minimal S3 client. It stores each object with a single request, so uploads are
// atomic. Using minio's client instead would add ten times as much to the size of the binary.
type client struct {
	http   *http.Client
	keys   *credentials.Credentials
	bucket url.URL
	region string
}

func (c *config) open(keys *credentials.Credentials) (*client, error) {
	config, err := c.tls.Config("")
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: 10 * time.Second}).DialContext,
		TLSClientConfig:     config,
		TLSHandshakeTimeout: 10 * time.Second,
		IdleConnTimeout:     90 * time.Second,
		MaxIdleConnsPerHost: 1,
		DisableCompression:  true,
	}
	return &client{
		// Don't follow redirects, because a signature is only valid for one host.
		http:   &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
		keys:   keys,
		bucket: c.bucketURL(),
		region: c.region,
	}, nil
}

// bucketURL returns the base URL of the bucket's objects, which ends with a slash.
func (c *config) bucketURL() url.URL {
	u := url.URL{Scheme: "http", Host: c.host, Path: c.path}
	if c.tls.On {
		u.Scheme = "https"
	}
	if c.style == styleHost || c.style == styleAuto && c.path == "/" && !strings.Contains(c.bucket, "_") && s3utils.IsVirtualHostSupported(u, c.bucket) {
		u.Host = c.bucket + "." + u.Host
	} else {
		u.Path += c.bucket + "/"
	}
	return u
}

// put stores the zstd-compressed body as the object with the given name. It returns a
// *responseError if the response is an error or doesn't come from an S3 store.
func (c *client) put(ctx context.Context, name string, body []byte) error {
	return c.store(ctx, name, "application/zstd", func() io.Reader { return bytes.NewReader(body) })
}

// store is like put, but accepts any content type. content must return a new reader on each call,
// because the data is read once for the checksums and again for the upload.
func (c *client) store(ctx context.Context, name, contentType string, content func() io.Reader) error {
	sha, md5Sum := sha256.New(), md5.New()
	size, err := io.Copy(io.MultiWriter(sha, md5Sum), content())
	if err != nil {
		return err
	}
	r, err := c.request(ctx, http.MethodPut, name)
	if err != nil {
		return err
	}
	r.ContentLength = size
	if size > 0 {
		r.Body = io.NopCloser(content())
		r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(content()), nil }
	}
	r.Header.Set("Content-Type", contentType)
	r.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(md5Sum.Sum(nil))) // verified by the store
	head, _, err := c.do(r, hex.EncodeToString(sha.Sum(nil)))
	if err == nil && head.Get("ETag") == "" {
		return &responseError{status: http.StatusOK, message: "no ETag, which every S3 store returns: is this the wrong server or port?"}
	}
	return err
}

// request returns a new request for the named object, or for the bucket if name is empty.
func (c *client) request(ctx context.Context, method, name string) (*http.Request, error) {
	at := c.bucket
	at.Path, at.RawPath = at.Path+name, s3utils.EncodePath(at.Path+name)
	return http.NewRequestWithContext(ctx, method, at.String(), nil)
}

// send signs and sends r. sum is the SHA-256 hash of the request body. send returns only a
// successful response, whose body the caller must close.
func (c *client) send(r *http.Request, sum string) (*http.Response, error) {
	key, err := c.keys.GetWithContext(&credentials.CredContext{Client: c.http, Context: r.Context()})
	if err != nil {
		return nil, fmt.Errorf("find access keys: %w", err)
	}
	r.Header.Set("X-Amz-Content-Sha256", sum)
	signed := signer.SignV4(*r, key.AccessKeyID, key.SecretAccessKey, key.SessionToken, c.region)
	// A nil header isn't sent, but it lets net/http retry the request if the store has just closed
	// the idle connection.
	signed.Header["Idempotency-Key"] = nil
	resp, err := c.http.Do(signed)
	if err != nil || resp.StatusCode/100 == 2 {
		return resp, err
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes)) // the status is enough
	return nil, newResponseError(resp, text)
}

// do is like send, but returns the header and body of the response.
func (c *client) do(r *http.Request, sum string) (http.Header, []byte, error) {
	resp, err := c.send(r, sum)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if sinkerr.IsWebPage(text) {
		return nil, nil, &responseError{status: resp.StatusCode, message: "a web page, which no S3 store returns: is this a login page, a proxy, or the wrong server?"}
	}
	return resp.Header, text, err
}

// maxResponseBytes limits how much of a response body is read.
const maxResponseBytes = 1 << 20

func (c *client) close() { c.http.CloseIdleConnections() }

// A responseError is an unsuccessful response from the store.
type responseError struct {
	status        int
	code, message string
}

func newResponseError(resp *http.Response, text []byte) *responseError {
	var doc struct {
		Code    string `xml:"Code"`
		Message string `xml:"Message"`
	}
	r := &responseError{status: resp.StatusCode}
	if xml.Unmarshal(text, &doc) == nil {
		r.code, r.message = doc.Code, doc.Message
	}
	if r.message == "" {
		r.message = strings.ToLower(http.StatusText(r.status))
	}
	if region := resp.Header.Get("X-Amz-Bucket-Region"); region != "" && r.status/100 == 3 {
		r.message += ": the bucket is in the region " + region
	}
	return r
}

func (r *responseError) Error() string {
	what := strings.TrimSpace(fmt.Sprintf("%d %s", r.status, r.code))
	return fmt.Sprintf("answer %s: %.300s", what, strings.Join(strings.Fields(r.message), " "))
}

// fault reports whether an operator has to fix the cause of r.
func (r *responseError) fault() bool {
	switch {
	case r.status == http.StatusRequestTimeout, r.status == http.StatusTooManyRequests, r.status >= 500, r.code == "RequestTimeout":
		return false
	}
	return true
}

// A bucketStyle specifies whether the bucket name goes in the URL's path or in its host name. The
// values are those of the path_style parameter.
type bucketStyle string

const (
	// styleAuto puts the bucket in the host name if the store is known to support that.
	styleAuto bucketStyle = "auto"
	stylePath bucketStyle = "on"
	styleHost bucketStyle = "off"
)

// awsHost returns the host name of Amazon S3 in the given region.
func awsHost(region string) string {
	host := "s3." + region + ".amazonaws.com"
	if strings.HasPrefix(region, "cn-") {
		host += ".cn"
	}
	return host
}
