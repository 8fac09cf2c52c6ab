package capture

import (
	"fmt"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

var noteTexts = []struct {
	tree.Omission
	text string
}{
	{tree.CommitLog, "--exclude leaves out the commit log of a LevelDB or RocksDB database, so a failover loses its newest writes; narrow the pattern"},
	{tree.SetID, "set-user-ID and set-group-ID bits of files do not follow"},
	{tree.Capabilities, "file capabilities do not follow"},
	{tree.OtherAttributes, "some extended attributes do not follow"},
	{tree.OutsideTarget, "links that lead out of the data follow, but their targets do not"},
}

// Notes returns a sentence for each kind of thing in the last version that does not follow to the standbys.
func (s *Source) Notes() (notes []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range noteTexts {
		var first string
		var count int
		for p, omitted := range s.omissions {
			if omitted&n.Omission == 0 {
				continue
			}
			if count++; count == 1 || p < first {
				first = p
			}
		}
		if count == 0 {
			continue
		}
		where := strings.ToValidUTF8(s.folders.Abs(first), "?")
		if count > 1 {
			where += fmt.Sprintf(" and %d more", count-1)
		}
		notes = append(notes, fmt.Sprintf("%s (%s)", n.text, where))
	}
	return notes
}

// noteOmissions is called with mu held.
func (s *Source) noteOmissions(p string, e *tree.Entry) {
	delete(s.omissions, p)
	if e != nil && e.Stamp.Omitted != 0 {
		s.omissions[p] = e.Stamp.Omitted
	}
}
