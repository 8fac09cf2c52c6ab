package trust

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft"
)

// site has the keepers of three members, with real files.
type site struct {
	t       *testing.T
	keepers [3]*Keeper
	members raft.Configuration
	ids     int // given to members that lost their database
}

func newSite(t *testing.T, first seal.Key) *site {
	s := &site{t: t}
	for i := range s.keepers {
		s.members.Members = append(s.members.Members, raft.Member{ID: deviceID(i)})
	}
	for i := range s.keepers {
		c := newConfig(t)
		c.Self = deviceID(i)
		s.keepers[i] = &Keeper{cfg: c}
		s.restart(i, first)
	}
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// restart starts a member whose key file has inFile.
func (s *site) restart(i int, inFile seal.Key) {
	c := s.keepers[i].cfg
	s.must(os.RemoveAll(c.KeyFile))
	if !inFile.IsZero() {
		s.must(os.WriteFile(c.KeyFile, []byte(inFile.Text()), 0o600))
	}
	k, _ := connected(c, inFile)
	k.SetMembers(&s.members)
	k.recordMembers()
	s.must(k.save())
	s.keepers[i] = k
}

// loseDatabase restarts a member under a new ID.
func (s *site) loseDatabase(i int, inFile seal.Key) {
	k := s.keepers[i]
	s.ids++
	k.cfg.Self = deviceID(len(s.keepers) + s.ids)
	k.cfg.HadOtherID = true
	s.members.Members[i].ID = k.cfg.Self
	s.restart(i, inFile)
}

// makeFileOld leaves in the file what release 0.5 has written.
func (s *site) makeFileOld(i int) {
	path := filepath.Join(s.keepers[i].cfg.DataDir, fileName)
	var f storedState
	s.must(smallfile.ReadJSON(path, maxFileBytes, &f))
	s.must(smallfile.ReplaceJSON(path, storedState{Version: 1, Epoch: f.Epoch, Invitation: f.Invitation, Blocked: f.Blocked, Joined: f.Joined}))
}

func (s *site) tell(from, to int) {
	s.keepers[to].take(event{deviceID(from), s.keepers[from].current().encode(kindAnswer)})
	s.must(s.keepers[to].save())
}

func (s *site) tellAll() {
	for i := range 2 * len(s.keepers) {
		s.tell(i%3, (i+1)%3)
	}
}

func (s *site) allHave(want seal.Key) {
	s.t.Helper()
	for i, k := range s.keepers {
		k.LeaderFound()
		used, _ := k.Credential()
		inFile, err := seal.ReadKeyFile(k.cfg.KeyFile)
		s.must(err)
		if !used.Equal(want) || !inFile.Equal(want) {
			s.t.Fatalf("member %d uses %s, and its file has %s; want %s", i, used.ID(), inFile.ID(), want.ID())
		}
	}
}

// Whatever scripts do to the key files, and whatever people bring, the invitation is that of the last Rotate.
func TestOnlyACommandReplacesTheInvitation(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			present := seal.NewKey()
			keys := []seal.Key{{}, seal.NewKey(), seal.NewKey(), present}
			s := newSite(t, present)
			for range 30 {
				i := random.IntN(3)
				switch key := keys[random.IntN(len(keys))]; random.IntN(8) {
				case 0:
					s.tellAll()
					s.allHave(present)
					present = seal.NewKey()
					keys = append(keys, present)
					s.must(s.keepers[0].Rotate(present))
				case 1:
					if err := s.keepers[i].UseInvitation(keys[1+random.IntN(len(keys)-1)]); !errors.Is(err, ErrReplaced) {
						s.must(err)
					}
				case 2:
					s.makeFileOld(1 + i%2)
					s.restart(1+i%2, key)
				case 5:
					s.loseDatabase(0, key)
				case 3, 4:
					s.tell(i, (i+1+random.IntN(2))%3)
				default:
					s.restart(i, key)
				}
			}
			s.tellAll()
			s.allHave(present)
		})
	}
}

// Files of release 0.5 have only the ID of the invitation.
func TestMembersThatAllLostTheInvitationTakeNoOlderOne(t *testing.T) {
	old := seal.NewKey()
	s := newSite(t, old)
	s.must(s.keepers[0].Rotate(seal.NewKey()))
	s.tellAll()
	for i := range s.keepers {
		s.makeFileOld(i)
		s.restart(i, old)
	}
	s.tellAll()
	for i, k := range s.keepers {
		if key, known := k.Credential(); known || key.Equal(old) {
			t.Errorf("member %d uses the invitation %s", i, key.ID())
		}
	}
	fresh := seal.NewKey()
	s.must(s.keepers[1].Rotate(fresh))
	s.tellAll()
	s.allHave(fresh)
}

func TestAReplacedInvitationIsRefused(t *testing.T) {
	old := seal.NewKey()
	s := newSite(t, old)
	s.must(s.keepers[0].Rotate(seal.NewKey()))
	s.tellAll()
	s.restart(1, old)
	for _, use := range []func(seal.Key) error{s.keepers[1].Rotate, s.keepers[1].UseInvitation} {
		if err := use(old); !errors.Is(err, ErrReplaced) {
			t.Errorf("the old invitation: %v", err)
		}
	}
	s.keepers[2].state.Replaced = nil // as on a member that joined later
	s.must(s.keepers[2].Rotate(old))
	s.tellAll()
	present, _ := s.keepers[0].Invitation()
	s.allHave(present)
	if present.Equal(old) {
		t.Error("the old invitation has returned")
	}
}

func TestABroughtInvitationOutlastsARestart(t *testing.T) {
	own := seal.NewKey()
	brought := seal.NewKey()
	s := newSite(t, own)
	s.must(s.keepers[0].UseInvitation(brought))
	s.restart(0, own)
	if used, _ := s.keepers[0].Credential(); !used.Equal(brought) {
		t.Error("the member cannot find a leader with it")
	}
}

func TestTheFirstInvitationIsNeverForgotten(t *testing.T) {
	first := seal.NewKey()
	s := state{Invitation: first}
	for range 2 * maxReplaced {
		s = s.rotatedTo(seal.NewKey())
	}
	if len(s.Replaced) != maxReplaced || !s.hasReplaced(first) {
		t.Errorf("%d invitations are remembered, the first: %v", len(s.Replaced), s.hasReplaced(first))
	}
}

// Only Disown lets a member take another cluster's invitation along, and only if it then leaves.
func TestWhichInvitationANewIDGets(t *testing.T) {
	own := seal.NewKey()
	other := seal.NewKey()
	s := newSite(t, own)
	s.must(s.keepers[0].UseInvitation(other))
	s.must(s.keepers[1].Disown())
	s.restart(1, other)
	s.must(s.keepers[2].Disown())
	for i, want := range []seal.Key{own, own, other} {
		s.loseDatabase(i, other)
		if used, _ := s.keepers[i].Credential(); !used.Equal(want) {
			t.Errorf("device %d uses %s, want %s", i, used.ID(), want.ID())
		}
	}
}
