package profile

import (
	"cmp"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// shownDigits is the length to which Docker shortens a digest.
const shownDigits = 12

func (p Program) shownVersion() string {
	return cmp.Or(p.Version, p.ShortDigest())
}

// ShortDigest returns the digest as Docker shows it.
func (p Program) ShortDigest() string { return p.Digest[:min(len(p.Digest), shownDigits)] }

// OlderThan is false if the order is unknown. The version of an image may be that of its base image, so
// its tag goes first, and between equal versions the time of the build decides.
func (p Program) OlderThan(other Program) bool {
	if p.Name != other.Name || (p.Digest != "" && p.Digest == other.Digest) {
		return false
	}
	if order := compareTags(p.Tag, other.Tag); order != 0 {
		return order < 0
	}
	if numbered(p.Version) && numbered(other.Version) && p.Version != other.Version {
		return compareVersions(p.Version, other.Version) < 0
	}
	return p.Built != 0 && p.Built < other.Built
}

// Against returns the words that tell a program from another one.
func (p Program) Against(other Program) string {
	switch {
	case compareTags(p.Tag, other.Tag) != 0:
		return p.Tag
	case numbered(p.Version) && numbered(other.Version) && p.Version != other.Version:
		return p.Version
	}
	return "built " + time.Unix(p.Built, 0).UTC().Format("2006-01-02 15:04")
}

// tagNumber matches the version in a tag such as "17.2-alpine". The hash of a commit may consist of digits, too,
// but is longer than a year and shorter than a date.
var tagNumber = lazy.Regexp(`^v?((?:\d{1,6}|20\d{6})(?:\.\d+)*)(?:$|[-_])`)

// compareTags returns 0 if the tags do not tell the order. The tag "17" may stand for any version 17.x.
func compareTags(a, b string) int {
	x := tagNumber().FindStringSubmatch(a)
	y := tagNumber().FindStringSubmatch(b)
	if x == nil || y == nil || strings.HasPrefix(x[1]+".", y[1]+".") || strings.HasPrefix(y[1]+".", x[1]+".") {
		return 0
	}
	return compareVersions(x[1], y[1])
}

// numbered reports whether a version has an order, unlike "latest" or the hash of a commit.
func numbered(version string) bool {
	number, rest := cutDigits(strings.TrimPrefix(version, "v"))
	return number != "" && (rest == "" || !isLetter(rest[0]))
}

// compareVersions orders versions as deb-version(7) does.
func compareVersions(a, b string) int {
	a = strings.TrimPrefix(a, "v")
	b = strings.TrimPrefix(b, "v")
	for a != "" || b != "" {
		for rank(a) != 0 || rank(b) != 0 {
			if order := cmp.Compare(rank(a), rank(b)); order != 0 {
				return order
			}
			a = a[1:]
			b = b[1:]
		}
		var x, y string
		x, a = cutDigits(a)
		y, b = cutDigits(b)
		x = strings.TrimLeft(x, "0")
		y = strings.TrimLeft(y, "0")
		if order := cmp.Or(cmp.Compare(len(x), len(y)), strings.Compare(x, y)); order != 0 {
			return order
		}
	}
	return 0
}

// rank orders the first character of a text: a tilde, then the end or a digit, letters, and all others.
func rank(text string) int {
	switch {
	case text == "" || isDigit(text[0]):
		return 0
	case text[0] == '~':
		return -1
	case isLetter(text[0]):
		return int(text[0])
	}
	return int(text[0]) + 256
}

func cutDigits(text string) (digits, rest string) {
	rest = strings.TrimLeft(text, "0123456789")
	return text[:len(text)-len(rest)], rest
}

func isDigit(c byte) bool  { return c >= '0' && c <= '9' }
func isLetter(c byte) bool { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') }
