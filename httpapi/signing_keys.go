package httpapi

import (
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// keys lists the public keys. The read before it ensures that this node knows the latest rotation.
func (c *call) keys(fsm.View) (*response, error) { return c.withKeys(client.KeysResponse{}) }

// withKeys adds the public keys to a response.
func (c *call) withKeys(list client.KeysResponse) (*response, error) {
	keys, err := c.s.node.SigningKeys()
	if err != nil {
		return nil, err
	}
	list.Keys = []client.PublicKey{}
	for _, key := range keys {
		if key.Public != nil { // a short or lost signing key has no public key
			list.Keys = append(list.Keys, client.PublicKey{KeyID: key.ID, Algorithm: "Ed25519", PublicKey: key.Public})
		}
	}
	return jsonResponse(list)
}

func (c *call) rotateKey(r *client.RotateKeyRequest) (*response, error) {
	rotation, err := c.s.node.KeyRotation(c.r.Context(), r.Force)
	if err != nil {
		return nil, err
	}
	render := func(fsm.View) (*response, error) {
		return c.withKeys(client.KeysResponse{Unchanged: rotation.NewID == rotation.OldID})
	}
	return c.administer(fsm.Command{Op: rotation}, render, "key_rotated", "keyId", rotation.NewID)
}
