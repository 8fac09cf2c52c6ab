package packstore

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

var update = flag.Bool("update", false, "write testdata/format3 anew; a released format must not change")

type files map[string]string

// shelf is a Store with what each of its states must have.
type shelf struct {
	*testing.T
	*Store
	lender  Lender
	want    map[uint64]files
	last    uint64
	reports int // of damage
}

func newShelf(t *testing.T, dir string) *shelf {
	s := &shelf{T: t, want: map[uint64]files{}, lender: Lender{Index: new(tree.Index)}}
	s.open(dir)
	return s
}

func (s *shelf) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *shelf) open(dir string) {
	var err error
	s.Store, err = Open(dir, func(string) { s.reports++ })
	s.check(err)
}

func noise(seed byte, size int) string {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return string(b)
}

func (s *shelf) index(content files, add bool) *tree.Index {
	index := new(tree.Index)
	for _, p := range slices.Sorted(maps.Keys(content)) {
		e := &tree.Entry{Meta: tree.Meta{Kind: tree.File, Size: int64(len(content[p]))}}
		for n := range tree.Blocks(e.Size) {
			var block tree.Block
			copy(block[:], content[p][n*tree.BlockSize:])
			e.Hashes.Set(n, tree.KeyOf("id").Hash(&block))
			if add {
				s.check(s.Add(e.Hashes.At(n), &block))
			}
		}
		index.Set(p, e)
	}
	return index
}

func (s *shelf) save(content files, add bool) {
	s.last++
	s.want[s.last] = maps.Clone(content)
	s.check(s.Save(State{Summary: Summary{Number: s.last}, Lineage: "id"}, s.index(content, add), s.lender.Lent))
}

// read returns the files of a state that can be read. It fails the test at a wrong byte.
func (s *shelf) read(number uint64) (whole []string) {
	s.Helper()
	snapshot, err := s.Read(s.Context(), number, s.lender)
	if errors.Is(err, ErrNoState) {
		return nil
	}
	s.check(err)
	defer snapshot.Close()
	for _, p := range snapshot.CompleteFiles.SortedPaths() {
		var got []byte
		var block tree.Block
		size := snapshot.CompleteFiles.Get(p).Size
		for n := int64(0); n < tree.Blocks(size) && snapshot.Read(p, n, &block) == nil; n++ {
			got = append(got, block.Within(n, size)...)
		}
		if want, ok := s.want[number][p]; !ok || !strings.HasPrefix(want, string(got)) {
			s.Fatalf("state %d has wrong bytes in %s", number, p)
		} else if len(got) == len(want) {
			whole = append(whole, p)
		}
	}
	return whole
}

func (s *shelf) expectAll() {
	s.Helper()
	for number, want := range s.want {
		if got := s.read(number); len(got) != len(want) {
			s.Fatalf("state %d has only %q", number, got)
		}
	}
}

func (s *shelf) clean(goal int64) Cleaned {
	cleaned, err := s.Clean(s.Context(), Cleaning{Lender: s.lender, Goal: goal})
	s.check(err)
	return cleaned
}

func (s *shelf) drop(number uint64) {
	delete(s.want, number)
	s.check(s.Drop(number))
}

func TestStatesOutlastEachOther(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := newShelf(t, t.TempDir()+"/history")
		content := files{}
		for range 60 {
			switch p := fmt.Sprint("0/", r.IntN(12)); r.IntN(7) {
			case 0:
				s.drop(r.Uint64N(s.last + 1))
			case 1:
				s.clean(r.Int64N(2) << 40)
				s.expectAll()
			case 2:
				s.index(files{p: noise(byte(r.Int()), 50_000)}, true) // a kill leaves this unfinished
				s.open(s.dir)
			case 3:
				delete(content, p)
			default:
				content[p] = content[p][:r.IntN(len(content[p])+1)] + strings.Repeat("\x00", r.IntN(2)*r.IntN(300_000)) + noise(byte(r.IntN(9)), r.IntN(90_000))
				s.save(content, true)
			}
		}
		s.expectAll()
		for number := range s.want {
			s.drop(number)
		}
		s.clean(1 << 40)
		if left, _ := os.ReadDir(s.dir); len(left) > 0 || s.Usage().Bytes != 0 || s.reports > 0 {
			t.Errorf("seed %d: %v remain, as %+v, after %d reports of damage", seed, left, s.Usage(), s.reports)
		}
	}
}

func TestChangeCostsLittle(t *testing.T) {
	s := newShelf(t, t.TempDir())
	content := files{"0/db": noise(1, 9<<20)}
	for i := range 3000 {
		content[fmt.Sprint("0/file", i)] = fmt.Sprint(i)
	}
	s.save(content, true)
	before := s.Usage().Written
	content["0/db"] = content["0/db"][:5<<20] + "x" + content["0/db"][5<<20+1:]
	content["0/a"] = "shifts all others"
	s.save(content, true)
	// The change costs one block of data, a few compressed pieces of the list, and the two blocks of the State.
	if cost := s.Usage().Written - before; cost > 4*tree.BlockSize || s.List()[1].Size > 4*tree.BlockSize {
		t.Errorf("the second state has cost %d bytes: %+v", cost, s.List()[1])
	}
	s.expectAll()
}

func TestCleanFreesWhatItPromises(t *testing.T) {
	s := newShelf(t, t.TempDir())
	s.save(files{"0/stays": noise(1, 300_000), "0/goes": noise(2, 100_000)}, true)
	s.save(files{"0/stays": noise(1, 300_000)}, true)
	promised := s.clean(0).Frees[1]
	before := s.Usage()
	s.drop(1)
	if s.clean(before.Bytes); s.Usage().Written != before.Written {
		t.Error("a pack that is mostly alive was rewritten without need")
	}
	s.clean(0)
	// The dropped state has 100,000 bytes of its own, which do not compress, and a State of 8 KiB.
	if freed := before.Bytes - s.Usage().Bytes; min(freed, promised) < 90_000 || max(freed, promised) > 115_000 {
		t.Errorf("%d bytes were promised, and %d freed", promised, freed)
	}
	s.expectAll()
}

func TestAddHealsADamagedBlock(t *testing.T) {
	s := newShelf(t, t.TempDir())
	content := files{"0/a": noise(1, 9000)}
	s.index(content, true)
	s.check(s.Flush())
	s.save(content, true)
	s.check(os.Truncate(s.path(1, packSuffix), 100))
	s.save(content, true)
	s.open(s.dir)
	s.expectAll()
}

func TestBorrowing(t *testing.T) {
	s := newShelf(t, t.TempDir())
	dir := t.TempDir()
	var err error
	s.lender.Folders, err = tree.Open(tree.Layout{Dirs: []string{dir}})
	s.check(err)
	defer s.lender.Folders.Close()
	content := files{"0/appended": noise(1, 5000), "0/changed": noise(2, 5000), "0/renamed": noise(3, 5000)}
	s.save(content, false)
	present := files{"0/appended": content["0/appended"] + "more", "0/changed": "x" + content["0/changed"][1:], "0/other": content["0/renamed"]}
	for p, text := range present {
		s.check(os.WriteFile(dir+p[1:], []byte(text), 0o600))
	}
	s.lender.Index = s.index(present, false)
	got := s.read(1)
	s.open(s.dir)
	// Each of the three files has two blocks. All six count as borrowed, including the one that is lost.
	if state := s.List()[0]; fmt.Sprint(got) != "[0/appended 0/renamed]" || state.Lacks != "0/changed" || state.Borrowed != 6*tree.BlockSize {
		t.Errorf("%+v has %q", state, got)
	}
	s.index(content, true)
	s.check(s.Flush())
	if s.expectAll(); !s.List()[0].StandsAlone() {
		t.Errorf("the state is still %+v", s.List()[0])
	}
}

func TestLentFileLeavesThePacksWithItsLastClaim(t *testing.T) {
	s := newShelf(t, t.TempDir())
	content := files{"0/photo": noise(1, 400_000)}
	s.save(content, true)
	s.lender = Lender{Index: s.index(content, false), Lent: map[string]bool{"0/photo": true}}
	s.save(content, false)
	s.clean(0)
	s.expectAll()
	s.drop(1)
	dir := t.TempDir()
	var err error
	s.lender.Folders, err = tree.Open(tree.Layout{Dirs: []string{dir}})
	s.check(err)
	defer s.lender.Folders.Close()
	s.check(os.WriteFile(dir+"/photo", []byte("x"+content["0/photo"][1:]), 0o600)) // so the packs must keep one block
	s.clean(0)
	// Of the photo's 400,000 bytes, only the changed block stays, beside the list and the State.
	if s.expectAll(); s.Usage().Bytes > 30_000 || s.List()[0].Borrowed < 400_000 {
		t.Errorf("%+v takes %+v", s.List()[0], s.Usage())
	}
}

var goldenFiles = files{"0/empty": "", "0/text": "text", "0/large": strings.Repeat("block", 40_000) + strings.Repeat("\x00", 300_000) + "end"}

func TestFormat3(t *testing.T) {
	const golden = "testdata/format3"
	content := goldenFiles
	if *update {
		_ = os.RemoveAll(golden)
		newShelf(t, golden).save(content, true)
	}
	dir := t.TempDir()
	fresh := newShelf(t, t.TempDir())
	fresh.check(os.CopyFS(dir, os.DirFS(golden)))
	fresh.save(content, true)
	stored := newShelf(t, dir)
	stored.want = fresh.want
	stored.expectAll()
	if got, want := fresh.List()[0].Root, stored.List()[0].Root; got != want {
		t.Errorf("the list has the root %x, want %x", got, want)
	}
}
