package format

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Printable makes untrusted text (names, keys, values, messages) safe for a terminal. It escapes control
// characters, characters that reorder or hide text, and invalid UTF-8 as Go does. It does not escape a
// backslash, because people read the text. Programs use --json.
func Printable(text string) string { return escape(text, "") }

// Lines is Printable for text of several lines.
func Lines(text string) string { return escape(text, "\n\t") }

func escape(text, allowed string) string {
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		part := text[:size]
		if hidden(r) && !strings.ContainsRune(allowed, r) {
			quoted := strconv.Quote(part)
			part = quoted[1 : len(quoted)-1]
		}
		b.WriteString(part)
		text = text[size:]
	}
	return b.String()
}

// hidden reports whether a terminal must not get the character. The replacement character also
// stands for invalid UTF-8.
func hidden(r rune) bool { return r == utf8.RuneError || r != ' ' && !unicode.IsPrint(r) }

// JSON escapes the characters that JSON allows but a terminal may obey: the C1 controls, and characters
// that hide or reorder text. In JSON they are in strings only, where \u escapes have the same meaning.
func JSON(line []byte) string {
	text := string(line)
	if !strings.ContainsFunc(text, hidden) {
		return text
	}
	var b strings.Builder
	for _, r := range text {
		switch {
		case !hidden(r), r < 0x80:
			b.WriteRune(r)
		case r > 0xffff:
			high, low := utf16.EncodeRune(r)
			fmt.Fprintf(&b, `\u%04x\u%04x`, high, low)
		default:
			fmt.Fprintf(&b, `\u%04x`, r)
		}
	}
	return b.String()
}
