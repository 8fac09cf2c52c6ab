package export

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/archive"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/spool"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// holder sends old files to a Builder whose spool is too small for all data.
type holder struct {
	*Builder
	t     *testing.T
	out   bytes.Buffer
	files map[string][]byte
}

func newHolder(t *testing.T) *holder {
	h := &holder{t: t, files: map[string][]byte{}}
	h.Builder = New(&h.out, archive.Origin{}, "id", []string{"/0"}, Options{Spool: []spool.Place{{Dir: t.TempDir()}}})
	if err := h.Begin(1 << 55); err != nil {
		t.Fatal(err)
	}
	h.send(tree.Op{Verb: tree.Put, Path: "0", Meta: tree.Meta{Kind: tree.Dir}})
	return h
}

func (h *holder) send(ops ...tree.Op) {
	if err := h.Receive(ops); err != nil {
		h.t.Fatal(err)
	}
}

// round sends the blocks that differ, each in a batch of its own, except for those that the program has overwritten.
func (h *holder) round(overwritten func() bool) {
	for _, p := range slices.Sorted(maps.Keys(h.files)) {
		size := int64(len(h.files[p]))
		put := tree.Op{Verb: tree.Put, Path: p, Meta: tree.Meta{Kind: tree.File, Size: size}}
		if h.Index().Get(p).Clone().Meta != put.Meta {
			h.send(put)
		}
		for n := range tree.Blocks(size) {
			var block tree.Block
			copy(block[:], h.files[p][n*tree.BlockSize:])
			if h.key.Hash(&block) != h.Index().Get(p).Hashes.At(n) && !overwritten() {
				h.send(put, tree.Op{Verb: tree.Write, Path: p, Meta: put.Meta, Offset: n * tree.BlockSize, Data: block.Within(n, size)})
			}
		}
	}
}

func never() bool { return false }

func (h *holder) finish() error {
	h.round(never)
	err := h.Commit(h.Index().Sums())
	if errors.Is(err, ErrAgain) {
		h.round(never)
		err = h.Commit(h.Index().Sums())
	}
	if err != nil {
		return err
	}
	return h.Finish(h.t.Context())
}

func (h *holder) unpack() map[string][]byte {
	files := map[string][]byte{}
	for r := tar.NewReader(&h.out); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			h.t.Fatal(err)
		}
		if header.Typeflag == tar.TypeReg {
			files[header.Name], _ = io.ReadAll(r) // the comparison shows a failure
		}
	}
}

func TestArchiveUnpacksToTheLastVersion(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		h := newHolder(t)
		for range 1 + random.IntN(12) {
			p := "0/" + string(rune('a'+random.IntN(3)))
			if h.files[p] == nil || random.IntN(4) == 0 {
				resized := make([]byte, 1+random.IntN(5*tree.BlockSize))
				copy(resized, h.files[p])
				h.files[p] = resized
			}
			rest := h.files[p][random.IntN(len(h.files[p])):]
			copy(rest, bytes.Repeat([]byte{byte(random.IntN(3))}, random.IntN(3*tree.BlockSize)))
			h.round(func() bool { return random.IntN(4) == 0 })
		}
		if err := h.finish(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if !maps.EqualFunc(h.unpack(), h.files, bytes.Equal) {
			t.Fatalf("seed %d: the archive differs from the version", seed)
		}
		h.Close()
	}
}

func TestRemovalOfAnArchivedFileFails(t *testing.T) {
	h := newHolder(t)
	defer h.Close()
	h.files["0/photo"] = []byte("old")
	h.round(never)
	clear(h.files)
	h.send(tree.Op{Verb: tree.Remove, Path: "0/photo"})
	if err := h.finish(); err == nil || !strings.Contains(err.Error(), `removed "photo"`) {
		t.Errorf("got %v", err)
	}
}

func TestDamagedSpoolFails(t *testing.T) {
	h := newHolder(t)
	defer h.Close()
	h.files["0/db"] = sqliteMagic
	h.round(never)
	if _, err := h.spool.WriteAt([]byte("x"), 0); err != nil {
		t.Fatal(err)
	}
	if err := h.finish(); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("got %v", err)
	}
}
