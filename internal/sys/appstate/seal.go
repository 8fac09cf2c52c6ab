package appstate

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/jsonstate"
)

// A seal has hexadecimal checksums for each part of a state: of its field, of its form, and of its values.
const (
	fieldDigits = 8
	nameDigits  = fieldDigits + 2
	partDigits  = nameDigits + 8
	maxParts    = 4096 / partDigits // the agent takes no longer seal, by api.MaxSealBytes
)

// Parts has the checksums of the parts of a state. A name ends with a space and the form of the part.
type Parts map[string]uint64

// Fields returns the parts of a Checked App whose snapshots of one state may differ, and nil for any other App.
func Fields(app App) Parts { return Parts(Sums(app, true)).folded() }

// PartsOf returns nil for a state that cannot be encoded. An App with its own Snapshot has a single part for each of
// its versions.
func PartsOf(app App, version int) Parts {
	if parts := Sums(app, false); parts != nil {
		return Parts(parts).folded()
	}
	state, err := Take(app)
	if err != nil {
		return nil
	}
	sum, isJSON := jsonstate.SumOfSnapshot(state)
	form := "bytes"
	if isJSON {
		form = "json"
	}
	return Parts{fmt.Sprintf("state %d %s", version, form): sum}
}

func fieldOf(name string) string {
	field, _, _ := strings.Cut(name, " ")
	return field
}

// folded merges the parts for which a seal has no room.
func (s Parts) folded() Parts {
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
func (s Parts) part(name string) string {
	field, form, _ := strings.Cut(name, " ")
	return fmt.Sprintf("%08x%02x%08x", crc32.ChecksumIEEE([]byte(strings.ToLower(field))), uint8(crc32.ChecksumIEEE([]byte(form))), uint32(s[name]))
}

// Seal returns the stored form of the checksums.
func (s Parts) Seal() []byte {
	var seal []byte
	for _, name := range slices.Sorted(maps.Keys(s)) {
		seal = append(seal, s.part(name)...)
	}
	return seal
}

// Differing names a part that a seal has otherwise, or returns "". A program may add fields. A field that it lacks, or has
// in another form, cannot be compared, and counts as different unless a new version explains it.
func (s Parts) Differing(seal string, isUpgraded bool) string {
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
