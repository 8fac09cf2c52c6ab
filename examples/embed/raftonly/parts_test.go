package main

import (
	"testing"

	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest"
	"github.com/edgeraft/edgeraft/raft/rafttest/memory"
)

func TestLog(t *testing.T) {
	rafttest.CheckLog(t, func(dir string) (rafttest.Log, raft.Stored, error) {
		log, opened, err := boltlog.Open(dir, boltlog.Options{ClusterName: "test"})
		return log, opened.Stored, err
	})
}

func TestComms(t *testing.T) {
	rafttest.CheckComms(t, func(t *testing.T, n int) (all []rafttest.Comms, ids []raft.NodeID) {
		var network memory.Network
		for i := range n {
			ids = append(ids, raft.NodeIDFrom([10]byte{byte(i)}))
			all = append(all, network.Connect(ids[i]))
		}
		return all, ids
	})
}
