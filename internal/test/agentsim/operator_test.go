package agentsim

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// leastVoters keeps a cluster that survives a failure.
const leastVoters = 3

// operator is the person who changes the members, with one command at a time.
type operator struct {
	w      *world
	dice   *dice
	typing atomic.Bool
	done   sync.WaitGroup
}

// do runs a command through the socket of a device, and reports whether it has succeeded.
func (o *operator) do(d *device, what string, command func(context.Context) error) bool {
	p := &program{device: d, dice: o.dice, life: d.powered()}
	return p.call(what, func(ctx context.Context) (any, error) { return "done", command(ctx) }) == nil
}

// found makes a cluster of the first devices.
func (o *operator) found() {
	w := o.w
	first := w.all[0]
	w.await("the cluster is founded", time.Minute, func() error {
		_, err := first.client.Init(context.Background())
		return err
	})
	w.await("the first devices have joined", w.recoveryTime(), func() error { return o.gather(w.all[:w.founders]) })
	w.await("they vote", w.recoveryTime(), func() error {
		if s := first.status(); s == nil || len(votersOf(s)) < leastVoters {
			return fmt.Errorf("there are fewer than %d voters", leastVoters)
		}
		return nil
	})
}

// gather adds the devices that are no members, and returns an error if there was one.
func (o *operator) gather(devices []*device) error {
	via, cluster := o.w.leader()
	if via == nil {
		return errNoLeader
	}
	for _, d := range devices {
		s := d.status()
		if s == nil || s.Node.State != "member" || !isMember(cluster, s.Node.ID) {
			o.add(d, via)
			return fmt.Errorf("%s is no member", d.name)
		}
	}
	return nil
}

// add gives a new device the invitation. A removed one comes back under its ID, or as a new device.
func (o *operator) add(d, via *device) bool {
	s := d.status()
	if s == nil {
		return false
	}
	if s.Cluster.ID != "" && (s.Node.State != "removed" || o.dice.chance(70)) {
		return o.do(via, "adds "+d.name, func(ctx context.Context) error { return via.client.AddMember(ctx, s.Node.ID, s.Node.Name) })
	}
	var invitation api.Invitation
	invited := o.do(via, "invites", func(ctx context.Context) (err error) {
		invitation, err = via.client.Invite(ctx, 2*time.Minute)
		return err
	})
	return invited && o.do(d, "joins", func(ctx context.Context) error {
		_, err := d.client.Join(ctx, invitation.Key)
		return err
	})
}

// begin starts a random command, unless one is running.
func (o *operator) begin() {
	if o.typing.Swap(true) {
		return
	}
	o.done.Go(func() {
		defer o.typing.Store(false)
		if kind, done := o.changeMembers(); done {
			o.w.count("members: " + kind)
		}
	})
}

func (o *operator) changeMembers() (kind string, done bool) {
	via := oneOf(o.dice, o.w.all...)
	cluster := via.status()
	if cluster == nil || cluster.Node.State != "member" {
		return "", false
	}
	for _, d := range o.w.all {
		if s := d.status(); s != nil && !isMember(cluster, s.Node.ID) && o.dice.chance(70) {
			return "added", o.add(d, via)
		}
	}
	m := oneOf(o.dice, cluster.Members...)
	commands := map[string]func(context.Context, string) error{
		"renamed": func(ctx context.Context, id string) error {
			return via.client.RenameMember(ctx, id, fmt.Sprint(m.Name[:1], o.dice.below(1000)))
		},
		"made the leader": func(ctx context.Context, id string) error {
			_, err := via.client.Transfer(ctx, id)
			return err
		},
		"promoted": via.client.PromoteMember,
		"demoted":  via.client.DemoteMember,
		"removed":  via.client.RemoveMember,
	}
	kind = oneOf(o.dice, "renamed", "made the leader", "demoted", "removed")
	switch shrinks := kind == "demoted" || kind == "removed"; {
	case m.Role != raft.Voter.String() && o.dice.chance(70):
		kind = "promoted"
	case shrinks && len(votersOf(cluster)) < leastVoters:
		return "", false
	}
	return kind, o.do(via, fmt.Sprintf("has %s %s", m.Name, kind), func(ctx context.Context) error { return commands[kind](ctx, m.ID) })
}

func votersOf(s *api.Status) []api.Member {
	return slices.DeleteFunc(slices.Clone(s.Members), func(m api.Member) bool { return m.Role != raft.Voter.String() })
}

func isMember(s *api.Status, id string) bool {
	return slices.ContainsFunc(s.Members, func(m api.Member) bool { return m.ID == id })
}
