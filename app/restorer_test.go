package app

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/raft"
)

// leaderLoss commits a number of proposals, and then has no leader.
type leaderLoss struct {
	*instantNode
	commits int
}

func (n *leaderLoss) Propose(ctx context.Context, command []byte) (envelope.Result, error) {
	if n.commits == 0 {
		return envelope.Result{}, raft.ErrNoLeader
	}
	n.commits--
	return n.instantNode.Propose(ctx, command)
}

// The outage that ends a restore also prevents its abort. The staged pieces must not block the next
// attempt until they expire.
func TestRestoreCanBeRepeatedAfterAnOutage(t *testing.T) {
	for step, commits := range map[string]int{"begin": 0, "piece": 1, "commit": 2} {
		s := serve(t, limits{}, historyBytes)
		s.fill(1)
		saved := s.backup(client.BackupOptions{})
		node := &leaderLoss{instantNode: s.node}
		config := s.node.config(s.history)
		config.Node = node
		server := httptest.NewServer(New(config))
		defer server.Close()
		restore := func(commits int) int {
			node.commits = commits
			answer, err := server.Client().Post(server.URL+"/v1/restore", "", bytes.NewReader(saved))
			if err != nil {
				t.Fatal(err)
			}
			answer.Body.Close()
			return answer.StatusCode
		}
		if status := restore(commits); status != http.StatusServiceUnavailable {
			t.Errorf("outage at the %s: status %d", step, status)
		}
		if status := restore(100); status != http.StatusOK {
			t.Errorf("after an outage at the %s: status %d", step, status)
		}
	}
}
