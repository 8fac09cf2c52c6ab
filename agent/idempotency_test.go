package agent_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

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
func (s *site) fullTable(age time.Duration) []byte {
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
	before, after, _, err := backup.Encode(backup.Header{Cluster: "other", ClusterID: "other", Index: envelope.MaxKeys, Term: 1, TimeMS: 1,
		Taken: time.Now().Add(-age).Format(time.RFC3339)}, data)
	s.check(err)
	return slices.Concat(before, data, after)
}

func TestFullTableOfKeys(t *testing.T) {
	testenv.Slow(t)
	s := newHeavySite(t, 1, 1)
	p := s.foundPackaged(0)
	p.voters(1)
	s.check(p.restore(s.fullTable(0)))
	put := func(key string) error {
		_, err := p.socket.WithKey(client.Key{Text: key}).Put(s.ctx, "door", []byte("open"), client.PutOptions{})
		return err
	}
	list, err := p.socket.List(s.ctx, "", client.ListOptions{})
	s.check(err)
	// This one replaces the key with since.
	if _, err := p.socket.WithKey(client.Key{Text: "k", Since: list.Applied}).Put(s.ctx, "door", nil, client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := put("finds no room"); client.Code(err) != api.CodeTooManyKeys {
		t.Fatalf("got %v, want too_many_keys", err)
	}
	p.finding("idempotency_full", "Edgeraft-Key-Since")
}

func TestRestoreWithdrawsNoPromisedKey(t *testing.T) {
	testenv.Slow(t)
	s := newHeavySite(t, 1, 1)
	p := s.foundPackaged(0)
	p.voters(1)
	_, err := p.socket.WithKey(client.Key{Text: "own"}).Put(s.ctx, "door", nil, client.PutOptions{})
	s.check(err)
	if err := p.restore(s.fullTable(0)); client.Code(err) != api.CodeConflict {
		t.Fatalf("got %v, want conflict", err)
	}
	s.check(p.restore(s.fullTable(time.Hour)))
}
