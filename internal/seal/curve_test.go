package seal

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"testing"

	"github.com/flynn/noise"
)

func countMultiplications(t *testing.T) *int {
	count := new(int)
	was := multiply
	t.Cleanup(func() { multiply = was })
	multiply = func(private *ecdh.PrivateKey, public []byte) ([]byte, error) {
		*count++
		return was(private, public)
	}
	return count
}

func TestCostOfAHandshake(t *testing.T) {
	a, b := acquainted(t)
	count := countMultiplications(t)
	newNetwork(t, a, b).send(a, b.id, "one")
	if *count != 6 {
		t.Errorf("%d multiplications, want 3 on each side beside its ephemeral key", *count)
	}
}

func TestCurveEqualsThatOfNoise(t *testing.T) {
	a, b := acquainted(t)
	c := &curve{static: a.static, peer: a.contact(b.self)}
	ephemeral, err := c.GenerateKeypair(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for i, private := range [][]byte{a.private[:], ephemeral.Private} {
		for k, public := range [][]byte{b.public[:], ephemeral.Public, make([]byte, 32)} {
			got, err := c.DH(private, public)
			want, wantErr := noise.DH25519.DH(private, public)
			if !bytes.Equal(got, want) || (err == nil) != (wantErr == nil) {
				t.Errorf("private key %d, public key %d: %x, %v; want %x, %v", i, k, got, err, want, wantErr)
			}
		}
	}
}
