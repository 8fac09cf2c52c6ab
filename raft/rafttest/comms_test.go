package rafttest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest/memory"
)

func openMemoryNetwork(_ *testing.T, n int) (all []Comms, ids []raft.NodeID) {
	var network memory.Network
	for i := range n {
		ids = append(ids, raft.NodeIDFrom([10]byte{byte(i)}))
		all = append(all, network.Connect(ids[i]))
	}
	return all, ids
}

func TestCheckCommsAcceptsTheMemoryNetwork(t *testing.T) { CheckComms(t, openMemoryNetwork) }

type unicastOnly struct{ Comms }

func (c unicastOnly) Send(m raft.Message) {
	if m.To != "" {
		c.Comms.Send(m)
	}
}

// The check is meant to fail, so it runs in a child.
func TestCheckCommsNeedsTheBroadcast(t *testing.T) {
	const inChild = "EDGERAFT_TEST_UNICAST_ONLY"
	if os.Getenv(inChild) != "" {
		testenv.Bubble(t, func(t *testing.T) {
			all, ids := openMemoryNetwork(t, commsDevices)
			for i := range all {
				all[i] = unicastOnly{all[i]}
			}
			(&commsTest{t, all, ids}).join()
		})
		return
	}
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(child.Environ(), inChild+"=1")
	out, err := child.CombinedOutput()
	if !strings.Contains(string(out), "a raft.Join from device 2 to device 0 did not arrive") {
		t.Errorf("the check has ended with %v:\n%s", err, out)
	}
}
