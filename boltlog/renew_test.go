package boltlog

import (
	"testing"

	"github.com/edgeraft/edgeraft/raft"
)

func TestOnlyAnUnusedDeviceIsRenewed(t *testing.T) {
	promise := raft.Founding{Promised: raft.Ballot{Round: 1, Proposer: raft.NodeIDFrom([10]byte{1})}}
	for name, c := range map[string]struct {
		saves             []raft.Save
		replaced, renewed bool
	}{
		"unused":   {renewed: true},
		"term":     {saves: []raft.Save{{State: raft.HardState{Term: 1}}}},
		"promise":  {saves: []raft.Save{{Founding: &promise}}},
		"replaced": {replaced: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			opt := Options{ClusterName: "home", Preallocate: 1 << 20}
			boot := func(renew bool, saves ...raft.Save) Identity {
				opt.Renew = func(raft.NodeID) bool { return renew }
				l, opened, err := Open(dir, opt)
				if err != nil {
					t.Fatal(err)
				}
				defer l.Close()
				for _, s := range saves {
					if err := l.Save(s); err != nil {
						t.Fatal(err)
					}
				}
				return opened.Identity
			}
			boot(false, c.saves...)
			if c.replaced {
				if err := Replace(dir, LeftName, opt); err != nil {
					t.Fatal(err)
				}
			}
			before := boot(false)
			after := boot(true)
			if (after.ID != before.ID) != c.renewed || (after.Key != before.Key) != c.renewed {
				t.Errorf("%s became %s", before.ID, after.ID)
			}
			if later := boot(false); later.Key != after.Key {
				t.Errorf("%s is %s after a restart", after.ID, later.ID)
			}
		})
	}
}
