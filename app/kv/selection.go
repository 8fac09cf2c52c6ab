package kv

import (
	"slices"
	"sort"
	"strings"
)

// Selection is a set of keys. It is kept as ranges, so that a read skips all other keys without visiting them.
// The zero value has no key.
type Selection struct {
	prefix string // decides which of edgeraft's own keys are hidden
	spans  []span // sorted, and without overlap
}

// span has the keys from start on and before end.
type span struct{ start, end string }

// spanOf returns the keys that begin with a prefix. UTF-8 has no byte as high as privatePrefix.
func spanOf(prefix string) span { return span{prefix, min(prefix+privatePrefix, privatePrefix)} }

// successor returns the first string that sorts after key.
func successor(key string) string { return key + "\x00" }

// Select returns the keys that match a prefix (see Matches).
func Select(prefix string) Selection {
	all := Selection{prefix, []span{spanOf(prefix)}}
	if strings.HasPrefix(prefix, HiddenPrefix) {
		return all
	}
	return all.Without(HiddenPrefix)
}

// Within returns the selected keys that begin with one of the prefixes.
func (s Selection) Within(prefixes []string) Selection {
	var bounds []span
	for _, prefix := range slices.Sorted(slices.Values(prefixes)) {
		if len(bounds) == 0 || prefix >= bounds[len(bounds)-1].end {
			bounds = append(bounds, spanOf(prefix))
		}
	}
	return s.intersect(bounds...)
}

// Without returns the selected keys that do not begin with a prefix.
func (s Selection) Without(prefix string) Selection {
	return s.intersect(span{"", prefix}, span{spanOf(prefix).end, privatePrefix})
}

// After returns the selected keys that sort after key.
func (s Selection) After(key string) Selection {
	return s.intersect(span{successor(key), privatePrefix})
}

// intersect needs bounds that are sorted, and without overlap.
func (s Selection) intersect(bounds ...span) Selection {
	part := Selection{prefix: s.prefix}
	for _, own := range s.spans {
		for _, bound := range bounds {
			if both := (span{max(own.start, bound.start), min(own.end, bound.end)}); both.start < both.end {
				part.spans = append(part.spans, both)
			}
		}
	}
	return part
}

// Has reports whether a key is selected.
func (s Selection) Has(key string) bool {
	i := sort.Search(len(s.spans), func(i int) bool { return key < s.spans[i].end })
	if i == len(s.spans) || key < s.spans[i].start {
		return false
	}
	return Matches(key, s.prefix)
}
