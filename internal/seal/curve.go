package seal

import (
	"bytes"
	"crypto/ecdh"
	"crypto/subtle"
	"io"

	"github.com/flynn/noise"
)

// curve gives the results of noise.DH25519 for one handshake, with 4 multiplications in place of 10.
// noise.DH25519 derives the public key again for each operation, and does not know the secret of the static keys.
type curve struct {
	noise.DHFunc
	static    *ecdh.PrivateKey
	ephemeral *ecdh.PrivateKey // nil before GenerateKeypair
	peer      *contact
}

func (c *curve) GenerateKeypair(random io.Reader) (noise.DHKey, error) {
	key, err := ecdh.X25519().GenerateKey(random)
	if err != nil {
		return noise.DHKey{}, err
	}
	c.ephemeral = key
	return noise.DHKey{Private: key.Bytes(), Public: key.PublicKey().Bytes()}, nil
}

func (c *curve) DH(private, public []byte) ([]byte, error) {
	switch {
	case subtle.ConstantTimeCompare(private, c.static.Bytes()) == 0: // a handshake has only these two keys
		return multiply(c.ephemeral, public)
	case bytes.Equal(public, c.peer.public[:]):
		return bytes.Clone(c.peer.shared), nil
	}
	return multiply(c.static, public)
}

// multiply is a variable so that tests can count its calls.
var multiply = func(private *ecdh.PrivateKey, public []byte) ([]byte, error) {
	remote, err := ecdh.X25519().NewPublicKey(public)
	if err != nil {
		return nil, err
	}
	return private.ECDH(remote)
}
