package outbox

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// spoil damages a file as a card or a file system may.
func spoil(dice *rand.Rand, file []byte) []byte {
	from := dice.IntN(len(file))
	part := file[from:min(from+1+dice.IntN(1<<dice.IntN(16)), len(file))]
	switch dice.IntN(6) {
	case 0:
		return file[:from]
	case 1:
		part[0] ^= 1 << dice.IntN(8)
	case 2:
		clear(part)
	case 3:
		copy(part, bytes.Repeat([]byte{0xff}, len(part)))
	case 4:
		copy(part, file)
	default:
		for i := range part {
			part[i] = byte(dice.Uint32())
		}
	}
	return file
}

func TestDamageCostsOnlyTheJobsInItsBytes(t *testing.T) {
	t.Parallel()
	dice := rand.New(rand.NewPCG(1, 2))
	whole := open(t)
	var values []string
	for range 100 {
		before := len(values)
		for range []int{1, 1, 1, 2, 8}[dice.IntN(5)] {
			size := []int{0, 100, 100, 100, 100, 100, 1500, 5000}[dice.IntN(8)]
			values = append(values, fmt.Sprintf("job %d %s", len(values), strings.Repeat("x", size)))
		}
		must(t, whole.Add(batchOf(t, values[before:]...)))
	}
	bl, _ := whole.backlog("q")
	records, err := recordsOf(jobsOf(t, whole))
	must(t, err)
	(&chain{last: bl.goneUpTo}).number(records)
	for seed := range uint64(100) {
		dice := rand.New(rand.NewPCG(seed, 0))
		dir := copyOf(t, whole)
		hit := bl.files.segments[dice.IntN(len(bl.files.segments))]
		path := filepath.Join(dir, folderName, hit.fileName())
		before, err := os.ReadFile(path)
		must(t, err)
		after := spoil(dice, bytes.Clone(before))
		must(t, os.WriteFile(path, after, 0o600))

		var want []string
		payload := payloadOf(append(after, make([]byte, len(before)-len(after))...))
		for i, r := range records {
			if bl.files.segments[bl.files.indexOf(r.position)] != hit || bytes.Contains(payload, hit.encode(records[i:i+1])) {
				want = append(want, values[i])
			}
		}
		b := openIn(t, dir)
		must(t, b.Add(batchOf(t, "new")))
		b = openIn(t, dir)
		if got := valuesOf(jobsOf(t, b)); !slices.Equal(got, append(want, "new")) {
			t.Errorf("seed %d: %d jobs are left, want %d", seed, len(got), len(want)+1)
		}
		if isWhole := bytes.Equal(before, after); isWhole != (b.Damaged() == "") {
			t.Errorf("seed %d: the note of damage is %q", seed, b.Damaged())
		}
	}
}

func TestAMissingSegmentIsNotedOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ jobs, missing int }{"oldest": {400, 0}, "middle": {400, 1}, "newest": {400, -1}, "only": {100, 0}} {
		b := open(t)
		for i := 0; i < c.jobs; i += 100 {
			addMany(t, b, i, 100)
		}
		bl, _ := b.backlog("q")
		must(t, os.Remove(b.folder.pathOf(bl.files.segments[(c.missing+len(bl.files.segments))%len(bl.files.segments)])))
		b = reboot(t, b)
		if left := len(jobsOf(t, b)); left == c.jobs || left < c.jobs-200 || b.Damaged() == "" {
			t.Fatalf("without the %s segment, %d jobs are left beside %q", name, left, b.Damaged())
		}
		must(t, os.Remove(b.Damaged()))
		b = reboot(t, b)
		if jobsOf(t, b); b.Damaged() != "" {
			t.Errorf("the loss of the %s segment is noted again", name)
		}
	}
}

func TestTheRestOfADamagedBatchDoesNotConfirmItsRepetition(t *testing.T) {
	t.Parallel()
	b := open(t)
	must(t, b.Add(batchOf(t, "first", "unlucky", "last")))
	bl, _ := b.backlog("q")
	path := b.folder.pathOf(bl.files.newest())
	file, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, bytes.ReplaceAll(file, []byte("unlucky"), []byte("unluckY")), 0o600))
	b = reboot(t, b)
	note, err := os.ReadFile(b.Damaged())
	if got := valuesOf(jobsOf(t, b)); !slices.Equal(got, []string{"first", "last"}) || b.Knows("first") || !bytes.Contains(note, []byte("at least 1\n")) {
		t.Errorf("%q are left, and the note is %q: %v", got, note, err)
	}
}

func TestABacklogOfDamagedJobsEnds(t *testing.T) {
	t.Parallel()
	b := open(t)
	addMany(t, b, 0, 3)
	bl, _ := b.backlog("q")
	must(t, os.Truncate(b.folder.pathOf(bl.files.newest()), 0))
	for _, b := range []*Box{reboot(t, b), b} {
		if left := jobsOf(t, b); len(left)+len(b.State().Backlogs) > 0 || !b.Sweep() {
			t.Errorf("the outbox has %+v", b.State())
		}
		note, err := os.ReadFile(b.Damaged())
		if !bytes.Contains(note, []byte("q: 16384 bytes")) || bytesOnCard(t, b)-b.keys.files.bytes() != len(note) {
			t.Errorf("the note is %q: %v", note, err)
		}
	}
}
