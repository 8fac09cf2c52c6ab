package replicated

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/internal/sys/jsonstate"
)

// A seal has 16 hexadecimal digits for each part of a state: a checksum of its name, and one of its values.
const (
	nameDigits = 8
	partDigits = 16
	maxParts   = api.MaxSealBytes / partDigits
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
	return sums{fmt.Sprint("snapshot ", m.newest): jsonstate.SumOfSnapshot(state)}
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
	s["fields "+strings.Join(rest, ",")] = total
	return s
}

func (s sums) part(name string) string { return fmt.Sprintf("%08x%08x", sumOf(name), uint32(s[name])) }

func (s sums) seal() []byte {
	var seal []byte
	for _, name := range slices.Sorted(maps.Keys(s)) {
		seal = append(seal, s.part(name)...)
	}
	return seal
}

// differing names a part that a seal has with another checksum, or returns "". A part that only one of them has
// is a field that was added or removed.
func (s sums) differing(seal string) string {
	theirs := map[string]string{}
	for ; len(seal) >= partDigits; seal = seal[partDigits:] {
		theirs[seal[:nameDigits]] = seal[:partDigits]
	}
	for _, name := range slices.Sorted(maps.Keys(s)) {
		mine := s.part(name)
		if other, found := theirs[mine[:nameDigits]]; found && other != mine {
			field, _, _ := strings.Cut(name, " ")
			return field
		}
	}
	return ""
}
