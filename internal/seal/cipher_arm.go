//go:build arm.6

package seal

import (
	"crypto/cipher"
	"encoding/binary"

	"github.com/flynn/noise"
	"github.com/tailscale/wireguard-go/tsasm/arm/chacha20poly1305"
)

// chaChaPoly is noise.CipherChaChaPoly with the assembly code of CRYPTOGAMS, because golang.org/x/crypto has none for
// 32-bit ARM. That code needs ARMv6, and uses NEON if the processor has it.
var chaChaPoly noise.CipherFunc = assemblyFunc{}

type assemblyFunc struct{}

func (assemblyFunc) CipherName() string { return noise.CipherChaChaPoly.CipherName() }

func (assemblyFunc) Cipher(key [chacha20poly1305.KeySize]byte) noise.Cipher {
	aead, _ := chacha20poly1305.New(key[:]) // the key has the right length
	return assemblyCipher{aead}
}

type assemblyCipher struct{ aead cipher.AEAD }

func (c assemblyCipher) Encrypt(out []byte, counter uint64, header, plaintext []byte) []byte {
	return c.aead.Seal(out, nonceOf(counter), plaintext, header)
}

func (c assemblyCipher) Decrypt(out []byte, counter uint64, header, ciphertext []byte) ([]byte, error) {
	return c.aead.Open(out, nonceOf(counter), ciphertext, header)
}

// nonceOf follows section 12.3 of the Noise Protocol Framework: 32 zero bits, and the counter in little-endian order.
func nonceOf(counter uint64) []byte {
	return binary.LittleEndian.AppendUint64(make([]byte, 4, chacha20poly1305.NonceSize), counter)
}
