package route

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
)

// Serve accepts connections on ln until [Router.Shutdown] is called, and then returns nil. It
// always closes ln. Serve may be called concurrently for several listeners.
func (rt *Router) Serve(ln net.Listener) error {
	if err := rt.http.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve admin API: %w", err)
	}
	return nil
}

// ServeTLS is like Serve, but uses TLS with the certificate that choose returns for each
// connection. HTTP/2 is disabled, because its deadlines end a request even while the server is not
// reading or writing. That would abort idle click streams, as well as imports that take more than a
// minute.
func (rt *Router) ServeTLS(ln net.Listener, choose func(*tls.ClientHelloInfo) (*tls.Certificate, error)) error {
	return rt.Serve(tls.NewListener(ln, &tls.Config{GetCertificate: choose, NextProtos: []string{"http/1.1"}}))
}

// Shutdown closes the listeners, ends all live click streams, and waits for active requests to
// finish. If ctx is done first, it closes their connections and returns an error that wraps ctx's
// error.
func (rt *Router) Shutdown(ctx context.Context) error {
	rt.stop()
	err := rt.http.Shutdown(ctx)
	if err != nil {
		return errors.Join(fmt.Errorf("stop admin API: %w", err), rt.http.Close())
	}
	return nil
}
