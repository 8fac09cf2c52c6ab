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
	for i := range 150 {
		size := []int{0, 100, 100, 100, 100, 1500, 9000}[dice.IntN(7)]
		must(t, whole.Add(Put{Job: Job{Queue: "q", Command: fmt.Appendf(nil, "job %d %s", i, strings.Repeat("x", size)), More: i % 3}}))
	}
	jobs := jobsOf(t, whole)
	bl, _ := whole.backlog("q")
	records, err := recordsOf(jobs)
	must(t, err)
	for i, j := range jobs {
		records[i].first = j.Position - uint64(j.More)
	}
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
		for i, j := range jobs {
			if bl.files.segments[bl.files.indexOf(j.Position)] != hit || bytes.Contains(payload, hit.encode(records[i:i+1])) {
				want = append(want, string(j.Command))
			}
		}
		b := openIn(t, dir)
		must(t, b.Add(putOf("new")))
		b = openIn(t, dir)
		if got := textsOf(jobsOf(t, b)); !slices.Equal(got, append(want, "new")) {
			t.Errorf("seed %d: %d jobs are left, want %d", seed, len(got), len(want)+1)
		}
		if isWhole := bytes.Equal(before, after); isWhole != (b.Damaged() == "") {
			t.Errorf("seed %d: the note of damage is %q", seed, b.Damaged())
		}
	}
}

func TestAMissingSegmentIsNoted(t *testing.T) {
	t.Parallel()
	b := open(t)
	for i := range 10 {
		addMany(t, b, 100*i, 100)
	}
	bl, _ := b.backlog("q")
	missing := int(bl.files.segments[2].first - bl.files.segments[1].first)
	must(t, os.Remove(b.folder.pathOf(bl.files.segments[1])))
	for _, b := range []*Box{reboot(t, b), b} {
		if left := len(jobsOf(t, b)); left != 1000-missing || b.Damaged() == "" {
			t.Errorf("%d jobs are left beside %q", left, b.Damaged())
		}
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
