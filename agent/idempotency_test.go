package agent_test

import (
	"slices"
	"strconv"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/backup"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// fullTable returns a backup of another cluster with a full table of idempotency keys. Only the
// newest key has since.
func (s *site) fullTable() []byte {
	state := envelope.New(lock.New(kv.New(kv.Options{})))
	for i := raft.Index(1); i <= envelope.MaxKeys; i++ {
		var since raft.Index
		if i == envelope.MaxKeys {
			since = 1
		}
		command, err := envelope.Command(strconv.Itoa(int(i)), since, kv.Command([]byte("x")))
		s.check(err)
		state.Apply(raft.Entry{Index: i, Term: 1, Time: 1, Kind: raft.EntryCommand, Data: command})
	}
	data := state.Backup()
	before, after, _, err := backup.Encode(backup.Header{Cluster: "other", ClusterID: "other", Index: envelope.MaxKeys, Term: 1, TimeMS: 1}, data)
	s.check(err)
	return slices.Concat(before, data, after)
}

// putOnce repeats a put that has run out of time. With the race detector, a full table can occupy an agent for that long.
func (p *process) putOnce(key client.Key) error {
	for {
		_, err := p.socket.WithKey(key).Put(p.ctx, "door", nil, client.PutOptions{})
		if code := client.Code(err); code != api.CodeNoLeader && code != api.CodeOutcomeUnknown {
			return err
		}
	}
}

func TestFullTableOfKeys(t *testing.T) {
	testenv.Slow(t)
	s := newHeavySite(t, 1, 1)
	p := s.foundPackaged(0)
	p.voters(1)
	s.check(p.restore(s.fullTable()))
	list, err := p.socket.List(s.ctx, "", client.ListOptions{})
	s.check(err)
	// This one replaces the key with since.
	s.check(p.putOnce(client.Key{Text: "k", Since: list.Applied}))
	if err := p.putOnce(client.Key{Text: "finds no room"}); client.Code(err) != api.CodeTooManyKeys {
		t.Fatalf("got %v, want too_many_keys", err)
	}
	p.finding("idempotency_full", "Edgeraft-Key-Since")
}

func TestRestoreWithdrawsNoPromisedKey(t *testing.T) {
	testenv.Slow(t)
	for ownKeys, want := range map[int]string{0: "", 1: api.CodeConflict} {
		t.Run(strconv.Itoa(ownKeys), func(t *testing.T) {
			s := newHeavySite(t, 1, 1)
			p := s.foundPackaged(0)
			p.voters(1)
			s.check(p.putOnce(client.Key{Text: "forgettable", Since: 1}))
			s.check(p.putOnce(client.Key{Text: "forgettable, too", Since: 1}))
			for i := range ownKeys {
				s.check(p.putOnce(client.Key{Text: "own" + strconv.Itoa(i)}))
			}
			if err := p.restore(s.fullTable()); client.Code(err) != want {
				t.Fatalf("got %v, want %q", err, want)
			}
			err := p.putOnce(client.Key{Text: "1"})
			if known := client.Code(err) == api.CodeKeyReused; known != (want == "") {
				t.Errorf("the backup's oldest key got %v", err)
			}
		})
	}
}
