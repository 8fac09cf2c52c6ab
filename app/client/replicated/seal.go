package replicated

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/internal/sys/jsonstate"
)

// A seal has hexadecimal checksums for each part of a state: of its field, of its form, and of its values.
const (
	fieldDigits = 8
	nameDigits  = fieldDigits + 2
	partDigits  = nameDigits + 8
	maxParts    = api.MaxSealBytes / partDigits
)

// sums has the checksums of the parts of a state. A name ends with a space and the form of the part.
type sums map[string]uint64

// sums returns nil for a state that cannot be encoded. An App with its own Snapshot has a single part.
func (m *machine) sums() sums {
	if parts := appstate.Sums(m.app); parts != nil {
		return sums(parts).folded()
	}
	state, err := appstate.Take(m.app)
	if err != nil {
		return nil
	}
	sum, isJSON := jsonstate.SumOfSnapshot(state)
	form := "bytes"
	if isJSON {
		form = "json"
	}
	return sums{fmt.Sprintf("state %d %s", m.newest, form): sum}
}

func fieldOf(name string) string {
	field, _, _ := strings.Cut(name, " ")
	return field
}

// folded merges the parts for which a seal has no room.
func (s sums) folded() sums {
	if len(s) <= maxParts {
		return s
	}
	rest := slices.Sorted(maps.Keys(s))[maxParts-1:]
	var total uint64
	for _, name := range rest {
		total += s[name]
		delete(s, name)
	}
	s[fieldOf(rest[0])+",… "+strings.Join(rest, ",")] = total
	return s
}

// part ignores the case of the name, as package json does.
func (s sums) part(name string) string {
	field, form, _ := strings.Cut(name, " ")
	return fmt.Sprintf("%08x%02x%08x", sumOf(strings.ToLower(field)), uint8(sumOf(form)), uint32(s[name]))
}

func (s sums) seal() []byte {
	var seal []byte
	for _, name := range slices.Sorted(maps.Keys(s)) {
		seal = append(seal, s.part(name)...)
	}
	return seal
}

// differing names a part that a seal has otherwise, or returns "". A program may add fields. A field that it lacks, or has
// in another form, cannot be compared, and counts as different unless a new version explains it.
func (s sums) differing(seal string, isUpgraded bool) string {
	digits := fieldDigits
	if isUpgraded {
		digits = nameDigits
	}
	theirs := map[string][]string{}
	for ; len(seal) >= partDigits; seal = seal[partDigits:] {
		theirs[seal[:digits]] = append(theirs[seal[:digits]], seal[:partDigits])
	}
	var added string
	removed := maps.Clone(theirs)
	for _, name := range slices.Sorted(maps.Keys(s)) {
		mine := s.part(name)
		delete(removed, mine[:digits])
		if others := theirs[mine[:digits]]; others == nil {
			added = cmp.Or(added, fieldOf(name))
		} else if !slices.Contains(others, mine) {
			return fieldOf(name)
		}
	}
	if len(removed) > 0 && !isUpgraded {
		return cmp.Or(added, "a field that this program lacks") // the seal has only a checksum of its name
	}
	return ""
}
