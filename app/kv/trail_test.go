package kv

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

func changeOf(index int, key string) Change {
	return Change{Index: raft.Index(index), Events: []Event{{Kind: EventPut, Key: key}}}
}

func TestTrailOverlooksNoChange(t *testing.T) {
	parts := []string{"a", "b", "/", "é", "edgeraft/", "web", "once/", HiddenPrefix}
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		word := func(most int) (text string) {
			for range r.IntN(most + 1) {
				text += parts[r.IntN(len(parts))]
			}
			return text
		}
		var trail Trail
		changed := map[string]int{}
		for index := 1; index <= 5*maxMarks; index++ {
			key := word(8) + parts[r.IntN(len(parts))]
			changed[key] = index
			trail.Note(changeOf(index, key))
		}
		if stored := readTrail(&wire.Reader{Rest: trail.append(nil)}); !reflect.DeepEqual(stored, trail) || len(trail.marks) > maxMarks {
			t.Fatalf("seed %d: %d marks have come back as %d", seed, len(trail.marks), len(stored.marks))
		}
		for range 100 {
			keys := Select(word(4))
			last := int(trail.LastChange(keys))
			for key, index := range changed {
				if index > last && keys.Has(key) {
					t.Fatalf("seed %d: %q has changed at %d, but the last change below %q is said to be %d", seed, key, index, keys.prefix, last)
				}
			}
		}
	}
}

func TestFloodOfKeysLeavesOtherFoldersAlone(t *testing.T) {
	for _, flood := range []string{"house/sensor/%d", "k%d", "%x", "edgeraft/once/%d"} {
		var trail Trail
		trail.Note(changeOf(1, "house/door/front"))
		for index := 2; index < 30_000; index++ {
			trail.Note(changeOf(index, fmt.Sprintf(flood, index*7919)))
		}
		for prefix, want := range map[string]raft.Index{"house/door/": 1, "house/door/back": 0, "valve/": 0} {
			if got := trail.LastChange(Select(prefix)); got != want {
				t.Errorf("after many keys like %s, %s is said to have changed at %d", flood, prefix, got)
			}
		}
		if last := trail.LastChange(Select("")); (last == 1) != (flood == "edgeraft/once/%d") {
			t.Errorf("after many keys like %s, the last change that a plain watch shows is %d", flood, last)
		}
	}
}
