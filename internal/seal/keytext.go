package seal

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/edgeraft/edgeraft/internal/sys/parse"
)

// ParseKey finds a key in a pasted text, such as the whole output of `edgeraft init`. It ignores case,
// spaces, line ends and dashes. The checksum detects mistyped characters. Errors wrap ErrBadKey and never
// contain the text.
func ParseKey(text string) (Key, error) {
	if len(text) > maxTextLen {
		return Key{}, fmt.Errorf("%w: it has more than %d characters", ErrBadKey, maxTextLen)
	}
	text = strings.ToLower(parse.Text([]byte(text)))
	key, problem := parseBareKey(text)
	for _, rest := range strings.Split(text, keyPrefix)[1:] {
		body, _ := keyBody(rest)
		switch k, err := parseBareKey(keyPrefix + body); {
		case err == nil && problem == nil && !k.Equal(key):
			return Key{}, fmt.Errorf("%w: the text has two different invitations", ErrBadKey)
		case problem != nil:
			key = k
			problem = err
		}
	}
	return key, problem
}

// IsKeyStart reports whether a text ends in the middle of a key, as after a line break.
func IsKeyStart(text string) bool {
	parts := strings.Split(strings.ToLower(text), keyPrefix)
	_, whole := keyBody(parts[len(parts)-1])
	return len(parts) > 1 && !whole
}

// keyBody cuts a text at the first end of a word that leaves enough characters for a key.
func keyBody(text string) (body string, whole bool) {
	count := 0
	for i, r := range text {
		if count >= textLen && r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r) {
			return text[:i], true
		}
		if !isSeparator(r) {
			count++
		}
	}
	return text, count >= textLen
}

// isSeparator includes the dashes and invisible characters that mail and chat programs put in.
func isSeparator(r rune) bool { return unicode.IsSpace(r) || unicode.In(r, unicode.Pd, unicode.Cf) }
