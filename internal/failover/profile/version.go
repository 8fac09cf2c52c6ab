package profile

import (
	"cmp"
	"time"
)

// shownDigits is the length to which Docker shortens a digest.
const shownDigits = 12

func (p Program) shownVersion() string {
	if p.Built == 0 { // the digest of a local build differs on each device
		return p.Version
	}
	return cmp.Or(p.Version, p.ShortDigest())
}

// ShortDigest returns the digest as Docker shows it.
func (p Program) ShortDigest() string { return p.Digest[:min(len(p.Digest), shownDigits)] }

// standing is the place of an image beside another one.
type standing int

const (
	notBehind    standing = iota // the same, a later one, or another program
	unordered                    // the versions differ, and nothing says that it is the earlier one
	builtEarlier                 // only the time of its build says so
	older                        // the maker's version says so
)

// standing lets the tag go before the label, which may be that of a base image.
func (p Program) standing(other Program) standing {
	if p.Name != other.Name || (p.Digest != "" && p.Digest == other.Digest) {
		return notBehind
	}
	switch order := cmp.Or(compareTags(p.Tag, other.Tag), compareLabels(p.Version, other.Version)); {
	case order < 0:
		return older
	case order > 0:
		return notBehind
	case p.Built > 0 && p.Built < other.Built:
		return builtEarlier
	case differ(p.Tag, other.Tag) || differ(p.Version, other.Version):
		return unordered
	}
	return notBehind
}

// differ is false if one of the texts is unknown.
func differ(a, b string) bool {
	known := a != "" && b != ""
	return known && a != b
}

// OlderThan reports whether the maker's version of an image is the older one for certain. Only that may block a start.
func (p Program) OlderThan(other Program) bool { return p.standing(other) == older }

// Precedes is also true for an image that is only known to be built earlier.
func (p Program) Precedes(other Program) bool { return p.standing(other) >= builtEarlier }

// Lags is also true for an image whose version differs, and has no certain order.
func (p Program) Lags(other Program) bool { return p.standing(other) >= unordered }

// Against returns the words that tell an image from another one.
func (p Program) Against(other Program) string {
	switch {
	case compareTags(p.Tag, other.Tag) != 0:
		return p.Tag
	case differ(p.Version, other.Version):
		return p.Version
	case differ(p.Tag, other.Tag):
		return p.Tag
	}
	return "built " + time.Unix(p.Built, 0).UTC().Format("2006-01-02 15:04")
}
