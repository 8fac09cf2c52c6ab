// Raftonly replicates a text on three devices in one process.
package main

import (
	"context"
	"fmt"
	"log"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest/memory"
	"github.com/edgeraft/edgeraft/raft/server"
)

// text appends each command, and returns all of them.
type text struct{ all string }

func (t *text) Apply(e raft.Entry) []byte {
	t.all += string(e.Data) // Raft's own entries have no data
	return []byte(t.all)
}
func (t *text) Snapshot() []byte          { return []byte(t.all) }
func (t *text) Restore(data []byte) error { t.all = string(data); return nil }
func (t *text) Due() raft.Time            { return 0 }

func main() {
	ctx := context.Background()
	var network memory.Network
	var devices []*server.Server
	for i := range byte(3) {
		id := raft.NodeIDFrom([10]byte{i}) // a real device stores random bytes with its log
		storage := new(memory.Log)
		parts := server.Parts{Comms: network.Connect(id), Log: storage, App: new(text)}
		device, err := server.New(server.Config{Core: raft.Config{ID: id}}, parts, storage.Stored())
		check(err)
		go func() { check(device.Run(ctx)) }()
		devices = append(devices, device)
	}
	check(devices[0].Found(ctx, raft.ClusterIDFrom([16]byte{1}))) // the others join by themselves
	for i, word := range []string{"one", " two", " three"} {
		check(devices[i].Barrier(ctx)) // waits until the device has joined
		applied, err := devices[i].Propose(ctx, []byte(word))
		check(err)
		fmt.Println(string(applied.Result))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
