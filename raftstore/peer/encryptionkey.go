package peer

import (
	"context"
	"errors"
	"net/http"
)

const encryptionKeysPath = "/encryption-keys"

// encryptionKeys are how a member hands others the keys of the cluster's encrypted records. Replicas
// get them, too: they serve certificates like all nodes.
type encryptionKeys struct {
	Keys [][]byte `json:"keys"`
}

// OnEncryptionKeys has members that ask for the keys of encrypted records be told what tell returns.
func (n *Network) OnEncryptionKeys(tell func() [][]byte) { n.encryption.Store(&tell) }

// EncryptionKeys asks the other members for the keys of encrypted records, one after the other, until
// accept is content.
func (n *Network) EncryptionKeys(ctx context.Context, accept func(keys [][]byte) bool) error {
	if !n.hasStore() {
		return errors.New("ask for the encryption key: cluster port is not ready yet")
	}
	var errs []error
	for _, m := range n.others(false) {
		var answer encryptionKeys
		if err := n.call(ctx, m, http.MethodGet, encryptionKeysPath, nil, &answer); err != nil {
			errs = append(errs, err)
		} else if accept(answer.Keys) {
			return nil
		}
	}
	return errors.Join(append(errs, errors.New("no member that answers has the encryption key"))...)
}

func (n *Network) serveEncryptionKeys(*http.Request) (any, error) {
	if tell := n.encryption.Load(); tell != nil {
		return encryptionKeys{(*tell)()}, nil
	}
	return encryptionKeys{}, nil
}
