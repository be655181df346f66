package httpapi

import (
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// keys lists the public keys. The read before it ensures that this node knows the latest rotation.
func (c *call) keys(fsm.View) (*response, error) {
	keys, err := c.s.node.SigningKeys()
	if err != nil {
		return nil, err
	}
	list := client.KeysResponse{Keys: []client.PublicKey{}}
	for _, key := range keys {
		if key.Public != nil { // a short signing key has no public key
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
	return c.administer(fsm.Command{Op: rotation}, c.keys, "key_rotated", "keyId", rotation.NewID)
}
