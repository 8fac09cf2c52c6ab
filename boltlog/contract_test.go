package boltlog

import (
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest"
)

func TestContractOfALog(t *testing.T) {
	testenv.Slow(t)
	rafttest.CheckLog(t, func(dir string) (rafttest.Log, raft.Stored, error) {
		log, opened, err := Open(dir, Options{ClusterName: "test", Preallocate: 1 << 20})
		return log, opened.Stored, err
	})
}
