package profile

import (
	"cmp"
	"strings"
)

// olderPackage is false if the order is unknown.
func olderPackage(p, other Program) bool {
	ordered := numbered(p.Version) && numbered(other.Version)
	if p.Name != other.Name || !ordered {
		return false
	}
	return compareVersions(p.Version, other.Version) < 0
}

// OlderRelease reports whether a package is of an earlier release of its makers. What follows a plus sign, as in
// 248+deb12u1, is the work of a distribution.
func (p Program) OlderRelease(other Program) bool {
	p.Version, _, _ = strings.Cut(p.Version, "+")
	other.Version, _, _ = strings.Cut(other.Version, "+")
	return olderPackage(p, other)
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
		if order := compareNumbers(x, y); order != 0 {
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
