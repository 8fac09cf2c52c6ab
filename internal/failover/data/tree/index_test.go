package tree

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"testing"
)

func randomEntry(r *rand.Rand) *Entry {
	if r.IntN(4) == 0 {
		return nil
	}
	e := &Entry{
		Meta:   Meta{Kind: Kind(1 + r.IntN(3)), Mode: r.Uint32N(0o4000), Size: r.Int64N(1 << r.IntN(24)), ModTime: int64(r.Uint64())},
		Stamp:  Stamp{Inode: r.Uint64(), Changed: r.Int64N(3) - 1, Linked: r.IntN(2) == 0, Omitted: Omission(r.Uint32())},
		Unread: r.IntN(2) == 0,
	}
	e.Owner = []string{"", "a:b"}[r.IntN(2)]
	e.Target = []string{"", "../\xff"}[r.IntN(2)]
	for range min(r.Int64N(5), Blocks(e.Size)) {
		e.Hashes.Set(r.Int64N(Blocks(e.Size)), r.Uint64())
	}
	return e
}

func identical(a, b *Entry) bool {
	return a.Equal(b) && (a == nil || (a.Stamp == b.Stamp && a.Unread == b.Unread && a.Hashes.used == b.Hashes.used))
}

// Each clone keeps its own state, whatever happens to the others.
func TestIndexesBehaveLikeMaps(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	indexes := []*Index{{}}
	models := []map[string]*Entry{{}}
	for range 5000 {
		i := r.IntN(len(indexes))
		p := "0/a" + []string{"", "/", "-", "\x01"}[r.IntN(4)] + fmt.Sprint(r.IntN(300))
		switch n := r.IntN(400); {
		case n == 0:
			indexes = append(indexes, indexes[i].Clone())
			models = append(models, maps.Clone(models[i]))
		case n < 50:
			indexes[i].Share(p, indexes[0])
			models[i][p] = models[0][p]
		default:
			models[i][p] = randomEntry(r)
			indexes[i].Set(p, models[i][p])
		}
	}
	for i, index := range indexes {
		var anew Index
		differing := map[string]bool{}
		for p, e := range models[i] {
			if anew.Set(p, e); !identical(e, index.Get(p)) {
				t.Fatalf("index %d has %+v at %q, want %+v", i, index.Get(p), p, e)
			}
		}
		for _, p := range slices.Concat(slices.Collect(maps.Keys(models[i])), slices.Collect(maps.Keys(models[0]))) {
			if !models[i][p].Equal(models[0][p]) {
				differing[p] = true
			}
		}
		if anew.Sums() != index.Sums() || anew.Used() != index.Used() || index.Len() != len(slices.Collect(anew.Paths())) {
			t.Errorf("index %d has other sums than its entries", i)
		}
		if got := index.Differing(indexes[0]); !slices.Equal(got, slices.Sorted(maps.Keys(differing))) {
			t.Errorf("index %d differs from the first at %d paths, want %d", i, len(got), len(differing))
		}
	}
}

func liveBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestSmallFileTakesLittleMemory(t *testing.T) {
	const files = 50_000
	before := liveBytes()
	var index Index
	for n := range files {
		e := &Entry{Meta: Meta{Kind: File, Mode: 0o644, Size: 100, ModTime: 1 << 60, Owner: "root:root"}, Stamp: Stamp{Inode: 1 << 20, Changed: 1 << 60}}
		e.Hashes.Set(0, uint64(n+2))
		index.Set(fmt.Sprintf("0/%d/module-%d.js", n/100, n), e)
	}
	clone := index.Clone()
	if each := (liveBytes() - before) / files; each > 128 {
		t.Errorf("an entry in two indexes takes %d bytes", each)
	}
	runtime.KeepAlive([]*Index{&index, clone})
}

func TestBudgetEndsBeforeTheMemory(t *testing.T) {
	b := Budget{Limit: uint64(liveBytes()+4<<20)*memoryShare + baseMemory}
	var held [][]byte
	var err error
	for err == nil && len(held) < 100_000 {
		held = append(held, make([]byte, 1<<10))
		err = b.Take(new(Entry))
	}
	if !errors.Is(err, ErrMemory) || len(held) < checkEvery {
		t.Fatalf("after %d KiB: %v", len(held), err)
	}
	if err := b.Take(new(Entry)); err != nil {
		t.Errorf("after the memory is free again: %v", err)
	}
}

func TestCompressionAndItsAbsence(t *testing.T) {
	noise := make([]byte, 3*maxStoredBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	text := bytes.Repeat([]byte("sensor=kitchen value=21.5\n"), 5000)
	for _, batch := range [][]byte{nil, {1}, text, noise, noise[:maxStoredBytes+1]} {
		for _, packed := range [][]byte{Compress(nil, batch), Wrap(nil, batch)} {
			if got, err := Expand(packed); err != nil || !bytes.Equal(got, batch) {
				t.Errorf("%d bytes come back as %d: %v", len(batch), len(got), err)
			}
		}
	}
	if !looksRandom(noise) || len(Compress(nil, text)) > len(text)/10 {
		t.Error("noise is deflated, or text is not")
	}
}

func TestHolesHaveTheHashesOfZeros(t *testing.T) {
	const blocks = 3000
	key := KeyOf("test")
	file, err := os.Create(t.TempDir() + "/sparse")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	content := make([]byte, blocks*BlockSize)
	for _, at := range []int64{5, 700 * BlockSize, 701*BlockSize - 1, 2000*BlockSize + 1} {
		content[at] = 1
		_, _ = file.WriteAt([]byte{1}, at)
	}
	want := &Entry{Meta: Meta{Size: int64(len(content))}}
	got := want.Clone()
	got.Hashes.Set(300, 7) // content that has become a hole
	got.Hashes.Set(blocks-1, 7)
	err = errors.Join(file.Truncate(want.Size), key.Rehash(t.Context(), want, bytes.NewReader(content), 0, blocks, nil), key.Rehash(t.Context(), got, file, 0, blocks, nil))
	if err != nil || !got.Equal(want) || got.Hashes.used != 3 {
		t.Errorf("%d blocks have content: %v", got.Hashes.used, err)
	}
}

func TestMoveKeepsItsFormat(t *testing.T) {
	var b Batch
	b.Add(Op{Verb: Move, Path: "0/b", From: "0/a"})
	if ops, err := Decode(b.Bytes); string(b.Bytes) != "\x04\x060/b\x060/a" || err != nil || ops[0].From != "0/a" {
		t.Errorf("%q is %+v: %v", b.Bytes, ops, err)
	}
	for _, from := range []string{"1/a", "0", "0/../a", "0/b"} {
		b.Reset()
		b.Add(Op{Verb: Move, Path: "0/b", From: from})
		if _, err := Decode(b.Bytes); !errors.Is(err, ErrMalformed) {
			t.Errorf("a move from %q: %v", from, err)
		}
	}
}
