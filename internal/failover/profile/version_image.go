package profile

import (
	"cmp"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// An image does not say whether its version follows SemVer or PEP 440. So an order is certain only if it rests on
// the numbers of the release or on the suffixes that PEP 440 knows, and if SemVer does not contradict it.

// imageVersion is the tag or the version label of an image.
type imageVersion struct {
	epoch   string
	release []string
	// suffix is all that follows the release. It consists of the next four fields, each of which may be empty.
	suffix         string
	pre, post, dev step
	variant        string // such as "-alpine" or "-ls45"
}

// step is a part of a suffix, such as "rc2".
type step struct{ word, number string }

var (
	// The numbers are short where the hash of a commit could pass for them. A first number may also be a date.
	versionForm = lazy.Regexp(`^v?(?:(\d+)!)?((?:\d{1,6}|20\d{6}|20\d{8,12})(?:\.\d+)*)(` +
		`(?:[-_.~]?(alpha|beta|preview|pre|rc|a|b|c)(?:[-_.]?(\d{1,4}))?)?` +
		`(?:(-)(\d{1,4})|[-_.]?(post|rev|r)(?:[-_.]?(\d+))?)?` +
		`(?:[-_.]?(dev)(?:[-_.]?(\d+))?)?` +
		`([-_.~].*)?)$`)
	hashForm = lazy.Regexp(`^\d+[a-f][0-9a-f]*\b`)
	dateForm = lazy.Regexp(`^(20\d\d)-(\d\d)-(\d\d)\b`)
)

// shortestHash is the length to which Git shortens the hash of a commit.
const shortestHash = 7

// parseImageVersion fails for a text without an order, such as "latest" or the hash of a commit.
func parseImageVersion(text string) (imageVersion, bool) {
	text, _, _ = strings.Cut(strings.ToLower(text), "+") // what follows names a build
	m := versionForm().FindStringSubmatch(dateForm().ReplaceAllString(text, "$1.$2.$3"))
	if m == nil || len(hashForm().FindString(text)) >= shortestHash {
		return imageVersion{}, false
	}
	return imageVersion{
		epoch:   m[1],
		release: strings.Split(m[2], "."),
		suffix:  m[3],
		pre:     step{m[4], m[5]},
		post:    step{m[6] + m[8], m[7] + m[9]},
		dev:     step{m[10], m[11]},
		variant: m[12],
	}, true
}

// compareLabels returns 0 if two version labels are equal, or have no certain order.
func compareLabels(a, b string) int {
	x, xOK := parseImageVersion(a)
	y, yOK := parseImageVersion(b)
	if !xOK || !yOK {
		return 0
	}
	return x.compare(y)
}

// compareTags is compareLabels for tags, of which "17" may stand for any version 17.x.
func compareTags(a, b string) int {
	x, _ := parseImageVersion(a)
	y, _ := parseImageVersion(b)
	if x.covers(y) || y.covers(x) {
		return 0
	}
	return compareLabels(a, b)
}

// covers reports whether a maker may have moved this tag on to the other version, or beyond it.
func (v imageVersion) covers(other imageVersion) bool {
	if v.stage() != stageFinal || len(v.release) > len(other.release) {
		return false
	}
	if !slices.Equal(v.release, other.release[:len(v.release)]) {
		return false
	}
	isRebuild := other.stage() == stageFinal && other.post.word != ""
	if len(v.release) == len(other.release) {
		return isRebuild && v.post.word == ""
	}
	return true
}

func (v imageVersion) compare(other imageVersion) int {
	if order := cmp.Or(compareNumbers(v.epoch, other.epoch), compareReleases(v.release, other.release)); order != 0 {
		return order
	}
	order := cmp.Or(
		cmp.Compare(v.stage(), other.stage()),
		compareNumbers(v.pre.number, other.pre.number),
		v.post.compare(other.post, +1),
		v.dev.compare(other.dev, -1),
	)
	x := "v0.0.0" + v.suffix
	y := "v0.0.0" + other.suffix
	if v.variant == other.variant {
		x = strings.TrimSuffix(x, v.variant)
		y = strings.TrimSuffix(y, v.variant)
	}
	bothSemVer := semver.IsValid(x) && semver.IsValid(y)
	if bothSemVer && semver.Compare(x, y) != order {
		return 0
	}
	return order
}

// The stages of one release, in order.
const (
	stageDevelopment = iota
	stageAlpha
	stageBeta
	stageCandidate
	stageFinal
)

func (v imageVersion) stage() int {
	switch v.pre.word {
	case "a", "alpha":
		return stageAlpha
	case "b", "beta":
		return stageBeta
	case "c", "rc", "pre", "preview":
		return stageCandidate
	}
	if v.post.word == "" && v.dev.word != "" {
		return stageDevelopment
	}
	return stageFinal
}

// compare returns alone if the other version lacks this step.
func (s step) compare(other step, alone int) int {
	switch {
	case s.word != "" && other.word == "":
		return alone
	case s.word == "" && other.word != "":
		return -alone
	}
	return compareNumbers(s.number, other.number)
}

// compareReleases fills the shorter one up with zeros.
func compareReleases(a, b []string) int {
	length := max(len(a), len(b))
	a = slices.Concat(a, make([]string, length-len(a)))
	b = slices.Concat(b, make([]string, length-len(b)))
	return slices.CompareFunc(a, b, compareNumbers)
}

// compareNumbers orders digits of any length. No digits are a zero.
func compareNumbers(a, b string) int {
	a = strings.TrimLeft(a, "0")
	b = strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}
