package agent

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/seal"
)

// Members leave one after the other. A learner without a leader is not ready. A living voter cannot
// be removed while another voter is dead. A removed device reports its removal. After the removal
// of the leader another voter leads.
func TestMembersLeave(t *testing.T) {
	t.Parallel()
	const election = 500 * time.Millisecond
	net := lab.New(t, 4)
	key := seal.NewKey()
	c := &harness.Cluster{T: t, Net: net}
	for i := range 4 {
		a := harness.NewAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521,10.77.0.4:7521",
			"EDGERAFT_BOOTSTRAP_EXPECT=3", "EDGERAFT_TIMING_HEARTBEAT=100ms", "EDGERAFT_TIMING_ELECTION="+election.String(), "EDGERAFT_DEAD_AFTER=0s")
		if err := seal.WriteKeyFile(filepath.Join(a.Dir, "cluster.key"), key, false); err != nil {
			t.Fatal(err)
		}
		c.Agents = append(c.Agents, a)
		a.Start()
	}
	awaitRoles(c, c.Agents, 3, "", "at first")
	id := func(a *harness.Agent) string {
		st, err := a.Status()
		if err != nil {
			t.Fatal(err)
		}
		return st.Node.ID
	}
	put := func(a *harness.Agent) error {
		_, err := a.Client.Put(t.Context(), "k", []byte("v"), client.PutOptions{})
		return err
	}
	saysRemoved := func(a *harness.Agent) {
		t.Helper()
		lab.Eventually(t, a.Name()+" says that it was removed", 60*time.Second*harness.Slowness, func() error {
			if err := a.Client.Ready(t.Context()); code(err) != api.CodeRemoved {
				return errors.Join(errors.New("readyz does not say so"), err)
			}
			return nil
		})
		_, read := a.Client.Get(t.Context(), "k", client.GetOptions{})
		if write := put(a); code(write) != api.CodeRemoved || code(read) != api.CodeRemoved {
			t.Errorf("%s was removed; a write: %v, a read: %v", a.Name(), write, read)
		}
	}

	var learner *harness.Agent
	for name, role := range rolesOf(c, c.Agents[0]) {
		for _, a := range c.Agents {
			if a.Name() == name && role == "learner" {
				learner = a
			}
		}
	}
	net.Isolate(learner.Number)
	lab.Eventually(t, "the learner is not ready without a leader", 60*time.Second*harness.Slowness, func() error {
		st, err := learner.Status()
		if err == nil && (st.Cluster.Leader != "" || learner.Client.Ready(t.Context()) == nil) {
			err = errors.New("it reports a leader, or is ready")
		}
		return err
	})
	net.Heal()
	voters := c.Others(learner)
	leader := c.AwaitLeader(c.Agents)
	if err := leader.Client.RemoveMember(t.Context(), id(learner)); err != nil {
		t.Fatal(err)
	}
	saysRemoved(learner)

	var dead, other *harness.Agent
	for _, a := range voters {
		if a != leader {
			dead, other = other, a
		}
	}
	deadID := id(dead)
	dead.Proc.Kill()
	lab.Eventually(t, "no living voter can be removed", 60*time.Second*harness.Slowness, func() error {
		st, err := leader.Status()
		for _, m := range st.Members {
			if m.ID == deadID && *m.LastContactMS < election.Milliseconds() {
				return errors.New("the dead one was heard a moment ago")
			}
		}
		return err
	})
	for _, on := range []*harness.Agent{leader, other} {
		for _, who := range []*harness.Agent{leader, other} {
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			if err := on.Client.RemoveMember(ctx, id(who)); code(err) != api.CodeNoQuorum {
				t.Errorf("removal of %s on %s, beside a dead voter: %v", who.Name(), on.Name(), err)
			}
			cancel()
		}
	}
	if err := other.Client.RemoveMember(t.Context(), deadID); err != nil {
		t.Fatal(err)
	}
	dead.Start()
	saysRemoved(dead)

	if err := leader.Client.RemoveMember(t.Context(), id(leader)); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	lab.Eventually(t, "the successor commits", 60*time.Second*harness.Slowness, func() error { return put(other) })
	t.Logf("the successor commits after %v", time.Since(began))
	saysRemoved(leader)
	leader.Proc.Kill()
	leader.Start()
	saysRemoved(leader)
}
