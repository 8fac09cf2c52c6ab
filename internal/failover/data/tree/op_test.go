package tree

import (
	"fmt"
	"reflect"
	"testing"
)

var sampleMeta = Meta{Kind: File, Mode: 0o640, Size: 5 << 30, ModTime: 1e18, Owner: "pi:pi"}

func sample() []byte {
	var b Batch
	b.Add(Op{Verb: Remove, Path: "0/old"})
	b.Add(Op{Verb: Put, Path: "1/link", Meta: Meta{Kind: Link, Target: "../x"}})
	b.Add(Op{Verb: Write, Path: "0/db", Meta: sampleMeta, Offset: 4<<30 + 1, Data: []byte("row")})
	return b.Bytes
}

// Journals store these bytes and sums, and devices of different releases compare them.
func TestGolden(t *testing.T) {
	e := &Entry{Meta: sampleMeta}
	e.Hashes.Set(1<<20, KeyOf("id").Hash(&Block{1}))
	const want = "030a302f6f6c64010c312f6c696e6b0600000000082e2e2f780108302f646202c00680808080288080a0f6f4acdbe01b0a70693a70690002828080802006726f77" +
		" {a36a8fbc68671245 6a12808b32d73e08 29cad429d348f4a}"
	if got := fmt.Sprintf("%x %x", sample(), SumsOf("0/db", e)); got != want {
		t.Errorf("got %s", got)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(sample())
	f.Add(Compress(nil, sample()))
	f.Fuzz(func(t *testing.T, input []byte) {
		if expanded, err := Expand(input); err == nil {
			input = expanded
		}
		ops, _ := Decode(input)
		var b Batch
		for _, op := range ops {
			if b.Add(op); CheckPath(op.Path) != nil || op.Meta.Mode&0o6000 != 0 || (op.Verb == Write && op.Meta.Kind != File) {
				t.Fatalf("%+v is accepted", op)
			}
		}
		if again, err := Decode(b.Bytes); err != nil || !reflect.DeepEqual(again, ops) {
			t.Fatalf("%+v became %+v: %v", ops, again, err)
		}
	})
}
