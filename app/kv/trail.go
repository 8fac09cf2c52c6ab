package kv

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// maxMarks bounds the marks of a Trail. Beyond it they are merged into half as many.
const maxMarks = 1024

// anyEnding ends a mark that stands for all keys with its beginning. No key has a NUL.
const anyEnding = "\x00"

// Trail remembers where changes have happened after the changes themselves are gone. A watch that resumes can thus tell
// whether it has missed anything. A Trail may report a change that never happened, but it overlooks none.
//
// No result of a command depends on it. The zero value has seen no change.
type Trail struct {
	// Replaced is the last index up to which any key may have changed, as by the restore of a backup.
	Replaced raft.Index
	// LastCommand is the index of the last opaque command.
	LastCommand raft.Index
	// marks has the index of the last change for each key, or for each beginning that is followed by anyEnding.
	marks map[string]raft.Index
}

// Note adds a change that is newer than all before.
func (t *Trail) Note(c Change) {
	for _, e := range c.Events {
		if e.Kind == EventCommand {
			t.LastCommand = c.Index
		} else {
			t.mark(e.Key, c.Index)
		}
	}
}

func (t *Trail) mark(name string, index raft.Index) {
	if t.marks == nil {
		t.marks = map[string]raft.Index{}
	}
	t.marks[name] = index
	if len(t.marks) > maxMarks {
		t.merge(slices.Sorted(maps.Keys(t.marks)), maxMarks/2)
	}
}

// merge reduces the sorted marks with these names to at most the number most, and returns how many are left. A folder
// with few keys keeps them all, so that a flood of other keys does not end its watch.
func (t *Trail) merge(names []string, most int) (left int) {
	if len(names) <= most {
		return len(names)
	}
	shared := sharedBeginning(names[0], names[len(names)-1])
	branches := splitAt(names, len(shared))
	if len(branches) > most {
		var last raft.Index
		for _, name := range names {
			last = max(last, t.marks[name])
			delete(t.marks, name)
		}
		t.marks[shared+anyEnding] = last
		return 1
	}
	// The small branches come first, and leave the rest of their share to the large ones.
	slices.SortStableFunc(branches, func(a, b []string) int { return cmp.Compare(len(a), len(b)) })
	for i, branch := range branches {
		left += t.merge(branch, (most-left)/(len(branches)-i))
	}
	return left
}

func sharedBeginning(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

// splitAt groups sorted names by the byte that follows their shared beginning.
func splitAt(names []string, shared int) (branches [][]string) {
	branchOf := func(name string) string { return name[:min(shared+1, len(name))] }
	first := 0
	for i := 1; i <= len(names); i++ {
		if i == len(names) || branchOf(names[i]) != branchOf(names[first]) {
			branches = append(branches, names[first:i])
			first = i
		}
	}
	return branches
}

// LastChange returns the last index at which one of the keys may have changed, or 0.
func (t *Trail) LastChange(keys Selection) raft.Index {
	if len(keys.spans) == 0 {
		return 0
	}
	last := t.Replaced
	for name, index := range t.marks {
		if index > last && keys.touches(name) {
			last = index
		}
	}
	return last
}

// touches reports whether a mark may stand for a selected key.
func (s Selection) touches(mark string) bool {
	beginning, isMerged := strings.CutSuffix(mark, anyEnding)
	if !isMerged {
		return s.Has(mark)
	}
	// A beginning such as edgeraft/web is a hidden key, but not all longer keys are. The further byte finds that out.
	allHidden := !strings.HasPrefix(s.prefix, hiddenBelow(mark))
	return !allHidden && len(s.intersect(spanOf(beginning)).spans) > 0
}

func (t *Trail) clone() Trail {
	return Trail{Replaced: t.Replaced, LastCommand: t.LastCommand, marks: maps.Clone(t.marks)}
}

// append encodes Replaced and the number of marks, and then the length, name and index of each. LastCommand follows
// from the recent commands.
func (t *Trail) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(t.Replaced))
	b = binary.AppendUvarint(b, uint64(len(t.marks)))
	for _, name := range slices.Sorted(maps.Keys(t.marks)) {
		b = append(binary.AppendUvarint(b, uint64(len(name))), name...)
		b = binary.AppendUvarint(b, uint64(t.marks[name]))
	}
	return b
}

// mostBytes is an upper bound for the size of append.
func (t *Trail) mostBytes() int {
	n := 2 * binary.MaxVarintLen64
	for name := range t.marks {
		n += len(name) + 2*binary.MaxVarintLen64
	}
	return n
}

func readTrail(in *wire.Reader) Trail {
	t := Trail{Replaced: raft.Index(in.Number())}
	for range in.Size(maxMarks) {
		t.mark(string(in.Take(in.Size(MaxKeyBytes+len(anyEnding)))), raft.Index(in.Number()))
	}
	return t
}
