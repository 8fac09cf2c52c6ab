package fetch

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/service"
)

// Change is the replacement of one file of this device.
type Change struct {
	Path     string
	Old, New *File // nil for a file that does not exist
}

// Plan returns the changes that give this device the files of a bundle. Accepted files and variables stay.
func Plan(spec service.Spec, b Bundle) (changes []Change, err error) {
	var paths []string
	for _, theirs := range b.Files {
		paths = append(paths, theirs.Path)
		old, err := readIfAny(spec, theirs.Path)
		if err != nil {
			return nil, err
		}
		if old != nil && !theirs.Compose {
			if service.Meant(spec, theirs.Path) {
				continue
			}
			theirs.Text = keepVariables(theirs.Text, old.Text, spec.Meant)
		}
		if old == nil || !bytes.Equal(old.Text, theirs.Text) {
			changes = append(changes, Change{theirs.Path, old, &theirs})
		}
	}
	// Compose would also read an override file that only this device has.
	for _, path := range compose.Sources(spec) {
		if slices.Contains(paths, path) {
			continue
		}
		old, err := readIfAny(spec, path)
		if err != nil {
			return nil, err
		}
		changes = append(changes, Change{Path: path, Old: old})
	}
	return changes, nil
}

func readIfAny(spec service.Spec, path string) (*File, error) {
	f, err := read(spec, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot be replaced: %w", path, err)
	}
	return &f, nil
}

// keepVariables returns their env file with our lines for the named variables.
func keepVariables(theirs, ours []byte, names []string) []byte {
	for _, name := range names {
		assignment := regexp.MustCompile(`(?m)^[ \t]*(?:export[ \t]+)?` + regexp.QuoteMeta(name) + `[ \t]*=[^\r\n]*`)
		lines := assignment.FindAll(ours, -1)
		switch {
		case len(lines) == 0:
		case assignment.Match(theirs):
			theirs = assignment.ReplaceAllLiteral(theirs, lines[len(lines)-1])
		default:
			theirs = slices.Concat(bytes.TrimSuffix(theirs, []byte("\n")), []byte("\n"), lines[len(lines)-1], []byte("\n"))
		}
	}
	return theirs
}

// Lines returns the lines that go, each after "- ", and those that come, each after "+ ". A line that moves
// is among both.
func (c Change) Lines() (lines []string) {
	before := linesOf(c.Old)
	after := linesOf(c.New)
	for len(before) > 0 || len(after) > 0 {
		gone, come := nextCommon(before, after)
		for _, line := range before[:gone] {
			lines = append(lines, "- "+line)
		}
		for _, line := range after[:come] {
			lines = append(lines, "+ "+line)
		}
		before = before[min(gone+1, len(before)):]
		after = after[min(come+1, len(after)):]
	}
	return lines
}

// nextCommon returns the places of the nearest line that both have, or their lengths.
func nextCommon(a, b []string) (i, j int) {
	for distance := range len(a) + len(b) {
		for i := max(0, distance-len(b)+1); i <= min(distance, len(a)-1); i++ {
			if a[i] == b[distance-i] {
				return i, distance - i
			}
		}
	}
	return len(a), len(b)
}

func linesOf(f *File) []string {
	if f == nil {
		return nil
	}
	return strings.Split(strings.TrimSuffix(strings.ReplaceAll(string(f.Text), "\r\n", "\n"), "\n"), "\n")
}
