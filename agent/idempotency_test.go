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

func TestFullTableOfKeys(t *testing.T) {
	testenv.Slow(t)
	s := newHeavySite(t, 1, 1)
	p := s.foundPackaged(0)
	p.voters(1)
	s.check(p.restore(s.fullTable()))
	put := func(key string) error {
		_, err := p.socket.WithKey(client.Key{Text: key}).Put(s.ctx, "door", []byte("open"), client.PutOptions{})
		return err
	}
	err := put("finds the reserve")
	s.check(err)
	for i := 0; err == nil && i < 1000; i++ {
		err = put("more " + strconv.Itoa(i))
	}
	if client.Code(err) != api.CodeTooManyKeys {
		t.Fatalf("got %v, want too_many_keys", err)
	}
	s.check(put("finds the reserve"))
	p.finding("idempotency_full", "Edgeraft-Key-Since")
}
