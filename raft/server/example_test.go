package server_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest/memory"
	"github.com/edgeraft/edgeraft/raft/server"
)

// text is a state machine that appends all commands.
type text struct{ text string }

func (t *text) Apply(e raft.Entry) []byte {
	t.text += string(e.Data) // only commands have data
	return []byte(t.text)
}
func (t *text) Snapshot() []byte          { return []byte(t.text) }
func (t *text) Restore(data []byte) error { t.text = string(data); return nil }
func (t *text) Due() raft.Time            { return 0 }

// Three devices in one process. The first one founds the cluster, and the others join it.
func Example() {
	ctx, stop := context.WithCancel(context.Background())
	var network memory.Network
	var devices []*server.Server
	ended := make(chan error)
	for i := range byte(3) {
		id := raft.NodeIDFrom([10]byte{i})
		s, err := server.New(server.Config{
			Core: raft.Config{ID: id, ElectionTicks: 30, HeartbeatTicks: 10},
			Tick: 5 * time.Millisecond,
		}, server.Parts{Comms: network.Connect(id), Log: &memory.Log{}, App: &text{}}, raft.Stored{})
		if err != nil {
			log.Fatal(err)
		}
		go func() { ended <- s.Run(ctx) }()
		devices = append(devices, s)
	}
	if err := devices[0].Found(ctx, raft.ClusterIDFrom([16]byte{1})); err != nil {
		log.Fatal(err)
	}
	for i, word := range []string{"one", " two", " three"} {
		if err := devices[i].Barrier(ctx); err != nil { // waits until the device has joined
			log.Fatal(err)
		}
		applied, err := devices[i].Propose(ctx, []byte(word))
		fmt.Printf("%s %v\n", applied.Result, err)
	}
	stop()
	for range devices {
		if err := <-ended; err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// one <nil>
	// one two <nil>
	// one two three <nil>
}
