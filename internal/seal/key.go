package seal

import (
	"bytes"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Key is an invitation: a secret that lets devices into a cluster. Package fmt, logs and
// encoders do not show it. Only Text, Secret and WriteKeyFile return or store the secret.
type Key struct {
	bytes [KeyLen]byte
}

// KeyLen is the length of a key's secret, in bytes.
const KeyLen = 32

const (
	keyPrefix   = "er1" // "edgeraft, form 1"
	checksumLen = 3     // a typo passes with a chance of 1 in 16 million
	groupLen    = 4
	// textLen is the number of base32 characters: 35 bytes fill 56 exactly.
	textLen = (KeyLen + checksumLen) * 8 / 5
	// maxTextLen is the most characters that ParseKey accepts, with room for spaces, line
	// ends and dashes.
	maxTextLen = 4 << 10
)

// ErrBadKey: a text is not a key. Returned errors wrap it and describe the mistake.
var ErrBadKey = errors.New("the text is malformed")

// encoding is the encoding of keys and of device IDs.
var encoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567")

const redacted = "[cluster key]"

// NewKey makes a key of 32 bytes from the system's random source.
func NewKey() Key {
	var k Key
	rand.Read(k.bytes[:]) // never fails: it ends the process instead (crypto/rand)
	return k
}

// parseBareKey reads a text that has nothing but a key.
func parseBareKey(text string) (Key, error) {
	bare := strings.Map(func(r rune) rune {
		if isSeparator(r) {
			return -1
		}
		return r
	}, strings.ToLower(text))
	body, ok := strings.CutPrefix(bare, keyPrefix)
	if !ok {
		return Key{}, fmt.Errorf("%w: an invitation starts with %s-", ErrBadKey, keyPrefix)
	}
	position := 0
	for _, r := range body {
		position++
		if (r < 'a' || r > 'z') && (r < '2' || r > '7') {
			return Key{}, fmt.Errorf("%w: character %d after %s- (in group %d) is %q; an invitation has only the letters a to z and the digits 2 to 7",
				ErrBadKey, position, keyPrefix, (position-1)/groupLen+1, r)
		}
	}
	if len(body) != textLen {
		return Key{}, fmt.Errorf("%w: it has %d characters after %s- where an invitation has %d (%d groups of %d)",
			ErrBadKey, len(body), keyPrefix, textLen, textLen/groupLen, groupLen)
	}
	raw, err := encoding.DecodeString(body)
	if err != nil {
		return Key{}, fmt.Errorf("%w: its characters do not decode", ErrBadKey)
	}
	k := Key{bytes: [KeyLen]byte(raw[:KeyLen])}
	if sum := k.checksum(); !bytes.Equal(sum[:], raw[KeyLen:]) {
		return Key{}, fmt.Errorf("%w: the checksum does not match; a character is mistyped, or two are swapped", ErrBadKey)
	}
	return k, nil
}

// Text returns the secret in the form that people copy: er1- and 14 groups of 4 characters.
// The last characters are a checksum.
func (k Key) Text() string {
	sum := k.checksum()
	body := encoding.EncodeToString(append(k.bytes[:], sum[:]...))
	var b strings.Builder
	b.WriteString(keyPrefix)
	for len(body) > 0 {
		b.WriteByte('-')
		b.WriteString(body[:groupLen])
		body = body[groupLen:]
	}
	return b.String()
}

// Secret returns the secret, to send it to members.
func (k Key) Secret() [KeyLen]byte { return k.bytes }

// KeyFrom makes a key of its secret.
func KeyFrom(secret [KeyLen]byte) Key { return Key{secret} }

// Equal compares in constant time.
func (k Key) Equal(other Key) bool {
	return subtle.ConstantTimeCompare(k.bytes[:], other.bytes[:]) == 1
}

// IsZero reports whether k was never set.
func (k Key) IsZero() bool { return k.Equal(Key{}) }

// Format hides the key from every verb of package fmt.
func (k Key) Format(f fmt.State, _ rune) { io.WriteString(f, redacted) }

// MarshalText hides the key from log/slog, and from encoders such as encoding/json.
func (k Key) MarshalText() ([]byte, error) { return []byte(redacted), nil }

func (k Key) checksum() [checksumLen]byte {
	sum := sha256.Sum256(append([]byte("edgeraft key checksum 1"), k.bytes[:]...))
	return [checksumLen]byte(sum[:])
}

// KeyID identifies a key without revealing it. It is in every introduction.
type KeyID [4]byte

// String returns the form that people see.
func (id KeyID) String() string { return hex.EncodeToString(id[:]) }

// ReadToken returns the token that lets people read the web page of the cluster with this
// name in one epoch. All devices compute the same token. The key cannot be computed from it.
func (k Key) ReadToken(cluster, epoch string) string {
	b, err := hkdf.Key(sha256.New, k.bytes[:], []byte(cluster), "edgeraft read token 1"+epoch, 15)
	if err != nil {
		panic("seal: HKDF of 15 bytes: " + err.Error()) // it fails for lengths only
	}
	return encoding.EncodeToString(b)
}

// ID returns the ID of the key. The key cannot be computed from it.
func (k Key) ID() KeyID {
	b, err := hkdf.Key(sha256.New, k.bytes[:], nil, "edgeraft key id 1", len(KeyID{}))
	if err != nil {
		panic("seal: HKDF of 4 bytes: " + err.Error()) // it fails for lengths only
	}
	return KeyID(b)
}
