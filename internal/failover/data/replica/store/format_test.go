package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compat/undochain"
	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

const golden = "testdata/format2"

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// privateDir returns a Store that has only its private directory.
func privateDir(t *testing.T, dir string) *Store {
	private, err := safepath.OpenDir(dir)
	check(t, err)
	t.Cleanup(func() { _ = private.Close() })
	return &Store{Config: Config{Dir: dir}, private: private}
}

func goldenState() origin.State {
	s := origin.State{Format: 2, Reason: packstore.Deletion, Salt: 5, Started: noon}
	s.LastNumber = 9
	s.ID = "lineage.choice"
	s.Phase = origin.HandedOver
	s.Whole = true
	header := undochain.Header{Made: noon}
	anchor := &undochain.Anchor{Header: header, Number: 8, HashesID: "lineage", HashesEnd: 4096}
	s.Marks = undochain.Marks{Generation: 9, Anchor: anchor, KeptSets: map[string]uint64{"x": 3}}
	s.Notes = origin.Notes{DamagedFile: "/db", DamagedAt: noon, ShortenedAt: noon, Contests: "a", YieldsTo: "b"}
	return s
}

// indexes returns a random sequence of states.
func indexes(seed uint64, count int) (all []*tree.Index) {
	r := rand.New(rand.NewPCG(seed, 0))
	index := new(tree.Index)
	for range count {
		index = index.Clone()
		for range 3 {
			p := fmt.Sprint("0/", r.IntN(4))
			e := index.Get(p).Clone()
			e.Put(tree.Meta{Kind: tree.File, Size: 1 + r.Int64N(3<<20), ModTime: r.Int64()})
			for range r.IntN(30) {
				e.Hashes.Set(r.Int64N(tree.Blocks(e.Size)), r.Uint64()*r.Uint64N(2))
			}
			if r.IntN(5) == 0 {
				e = nil
			}
			index.Set(p, e)
		}
		all = append(all, index)
	}
	return all
}

func TestFormat2(t *testing.T) {
	s := privateDir(t, golden)
	check(t, s.loadState())
	if !reflect.DeepEqual(s.state, goldenState()) {
		t.Errorf("the state is %+v", s.state)
	}
	h, err := loadHashes(s.path(hashesName), journal.NoLimit)
	if check(t, err); !h.keyed("lineage") || h.Sums() != indexes(1, 2)[1].Sums() {
		t.Errorf("the hashes are %+v", h)
	}
}

func TestNoFlippedBitChangesTheState(t *testing.T) {
	text, err := origin.Encode(goldenState())
	check(t, err)
	for bit := range 8 * len(text) {
		flipped := bytes.Clone(text)
		flipped[bit/8] ^= 1 << (bit % 8)
		if _, err := origin.Decode(flipped); err == nil {
			t.Fatalf("%s is accepted", flipped)
		}
	}
}

// The file of hashes gives back each state that was recorded, also those before the last.
func TestHashesReturn(t *testing.T) {
	for seed := range uint64(5) {
		s := privateDir(t, t.TempDir())
		ends := map[int64]tree.Sums{}
		for _, index := range indexes(seed, 12) {
			check(t, s.Record(index, "id"))
			ends[s.hashes.end] = index.Sums()
		}
		for end, want := range ends {
			if h, err := loadHashes(s.path(hashesName), end); err != nil || h.Sums() != want {
				t.Fatalf("seed %d: the state up to %d differs: %v", seed, end, err)
			}
		}
	}
}
