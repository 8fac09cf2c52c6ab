package packstore

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

func smallFiles(count int) files {
	content := files{}
	for i := range count {
		content[fmt.Sprint("0/", i)] = noise(byte(i), 5000)
	}
	return content
}

func (s *shelf) flip(name string, at int) {
	content, err := os.ReadFile(name)
	s.check(err)
	content[at] ^= 1
	s.check(os.WriteFile(name, content, 0o600))
}

func TestFlipCostsOneFileAtMost(t *testing.T) {
	model := newShelf(t, t.TempDir())
	model.save(smallFiles(20), true)
	rows, err := model.readTable(1)
	model.check(err)
	size := int(model.packs[1])
	type flip struct {
		name, suffix string
		// The bit is flipped at this offset, and may cost so many files.
		at, cost int
	}
	flips := []flip{
		{name: "the first copy of the State", suffix: stateSuffix, at: 50},
		{name: "the second copy of the State", suffix: stateSuffix, at: tree.BlockSize + 50},
		{name: "the table", suffix: packSuffix, at: size - 20},
		{name: "the offset of the table", suffix: packSuffix, at: size - 1},
	}
	for _, at := range []int{0, 5, 9, 11, 15, 24, 60, 9000} { // the headers of the frame, of deflate and of a blob, and blocks
		flips = append(flips, flip{name: "the first frame", suffix: packSuffix, at: at, cost: 1})
	}
	for _, list := range rows[len(rows)-2:] {
		flips = append(flips, flip{name: "a copy of the list", suffix: packSuffix, at: int(list.at) + 20})
	}
	for _, f := range flips {
		dir := t.TempDir()
		model.check(os.CopyFS(dir, os.DirFS(model.dir)))
		s := newShelf(t, dir)
		s.want = model.want
		s.flip(s.path(1, f.suffix), f.at)
		s.open(dir)
		_, _, err := s.Audit(0)
		s.check(err)
		s.read(1)
		s.clean(1 << 40)
		s.open(dir)
		if got := len(s.read(1)); got < 20-f.cost || s.reports != 1 {
			t.Errorf("after %+v and %d reports, the state has %d files", f, s.reports, got)
		}
	}
}

func TestLostPieceCostsItsOwnFiles(t *testing.T) {
	s := newShelf(t, t.TempDir())
	content := smallFiles(40)
	content["0/2large"] = noise(99, 3*runBlocks*tree.BlockSize)
	s.save(content, true)
	leaves := map[uint64][]byte{}
	s.check(s.newReader("id").walk(t.Context(), s.List()[0].Root, visitor{
		enter: func(uint64) bool { return true }, entry: func(tree.Op) {}, run: func(string, int64, []uint64) {},
		piece: func(hash uint64, data []byte) {
			if data[0] != recordPieces {
				leaves[hash] = data
			}
		},
	}))
	for hash, piece := range leaves {
		delete(s.catalog.blobs, idOf(hash))
		delete(s.catalog.blobs, idOf(twinOf(hash)))
		whole := s.read(1)
		for p := range content {
			if own := bytes.Contains(piece, appendBytes(nil, []byte(p))); !own && p != "0/2large" && !slices.Contains(whole, p) {
				t.Errorf("%s is lost with a piece that does not have it", p)
			}
		}
		if state := s.List()[0]; state.Lacks != UnnamedFiles {
			t.Errorf("the state is %+v", state)
		}
		s.clean(0)
		s.check(s.AddPiece(hash, piece))
		s.check(s.Flush())
		s.expectAll()
	}
}

func TestStateOfReleaseFiveGetsItsSecondCopies(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/format3")); err != nil {
		t.Fatal(err)
	}
	s := newShelf(t, dir)
	s.want[1] = goldenFiles
	s.expectAll()
	rows, err := s.readTable(1)
	s.check(err)
	s.check(os.Truncate(s.path(1, packSuffix), int64(rows[len(rows)-1].at)))
	s.flip(s.path(1, stateSuffix), 50)
	s.open(dir)
	s.expectAll()
}
