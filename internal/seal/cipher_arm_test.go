//go:build arm.6

package seal

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/flynn/noise"
)

// Other architectures and earlier releases use noise.CipherChaChaPoly. The assembly code has branches for the length,
// and a packet may lie at any address.
func TestAssemblyCipherEqualsThatOfOtherDevices(t *testing.T) {
	const longestDatagram = 1500
	random := rand.NewChaCha8([32]byte{})
	var key [32]byte
	source := make([]byte, 1<<16)
	_, _ = random.Read(key[:])
	_, _ = random.Read(source)
	own := chaChaPoly.Cipher(key)
	other := noise.CipherChaChaPoly.Cipher(key)
	check := func(length, offset int) {
		counter := random.Uint64()
		header := source[offset:][:dataHeader]
		plain := source[offset:][:length]
		sealed := own.Encrypt(make([]byte, offset, offset+length+tagLen), counter, header, plain)[offset:]
		if !bytes.Equal(sealed, other.Encrypt(nil, counter, header, plain)) {
			t.Fatalf("%d bytes at offset %d have another ciphertext", length, offset)
		}
		damaged := bytes.Clone(sealed)
		damaged[counter%uint64(len(damaged))] ^= 1
		if _, err := own.Decrypt(nil, counter, header, damaged); err == nil {
			t.Fatalf("%d bytes with a changed bit were accepted", length)
		}
		if opened, err := own.Decrypt(sealed[:0], counter, header, sealed); err != nil || !bytes.Equal(opened, plain) {
			t.Fatalf("%d bytes at offset %d were not decrypted in place: %v", length, offset, err)
		}
	}
	for offset := range 4 {
		for length := range longestDatagram {
			check(length, offset)
		}
		check(len(source)-offset, offset) // as through a broker
	}
	if got, want := chaChaPoly.CipherName(), noise.CipherChaChaPoly.CipherName(); got != want {
		t.Errorf("the handshake names the cipher %q, want %q", got, want)
	}
}
