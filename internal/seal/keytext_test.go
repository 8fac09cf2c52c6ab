package seal

import (
	"errors"
	"strings"
	"testing"
)

func TestPastedKeys(t *testing.T) {
	key := KeyFrom([KeyLen]byte{1, 2, 3})
	text := key.Text()
	for _, pasted := range []string{
		"This device founded the cluster1.\n\nInvitation: " + text + "\nKeep it secret on server1",
		"\ufeff" + text + "\r\n",
		"\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00",
		`{"key":"` + text + `"}`,
		strings.ReplaceAll(text, "-", "\u2011\u200b"),
		text + "\n" + text,
	} {
		if got, err := ParseKey(pasted); err != nil || !got.Equal(key) {
			t.Errorf("%q: %v", pasted, err)
		}
	}
	if _, err := ParseKey(text + "\n" + KeyFrom([KeyLen]byte{4}).Text()); !errors.Is(err, ErrBadKey) {
		t.Errorf("two keys: %v", err)
	}
	for cut := len(keyPrefix); cut <= len(text); cut++ {
		first := "Invitation: " + text[:cut]
		if got, err := ParseKey(first + "\r\n  " + text[cut:]); err != nil || !got.Equal(key) || IsKeyStart(first) != (cut < len(text)) {
			t.Errorf("a line break after %d characters: %v; reads on: %v", cut, err, IsKeyStart(first))
		}
	}
}
