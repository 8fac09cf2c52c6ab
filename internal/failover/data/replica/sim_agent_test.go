package replica_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/stream"
	"github.com/edgeraft/edgeraft/internal/service/catalog"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// relayTimeout ends a call that a device with power does not answer.
	relayTimeout = 60 * time.Second
	// electionTimeout allows the TTL of the simulation.
	electionTimeout = ttl / 4
)

// agent implements replica.Agent from one boot of a device to its power cut, with the shipped lock.Agent and
// catalog.Relay.
type agent struct {
	*device
	booted time.Time
	power  context.Context
	cut    context.CancelFunc
	// up is the time until `poweroff`, which shutDown types.
	up       context.Context
	shutDown context.CancelFunc
	closed   bool // the wrapper has ended
	stopping bool // by the report of the lease loop
	locks    *lock.Agent
	relay    *catalog.Relay
	replica  *replica.Replica // nil until the wrapper has started
	// Until busyUntil it answers no calls, although Raft hears it.
	busyUntil time.Time
	// fuse is the number of events until blow is called. An event is a request or an answer that arrives.
	fuse int
	blow func()
}

func newAgent(d *device) *agent {
	a := &agent{device: d, booted: time.Now(), blow: func() {}}
	a.power, a.cut = context.WithCancel(context.Background())
	a.up, a.shutDown = context.WithCancel(a.power)
	a.locks = lock.NewAgent(&d.w.cluster.locks.State, a, raft.NodeID(d.id), d.boots, electionTimeout)
	a.relay = &catalog.Relay{Self: raft.NodeID(d.id), Send: a.send}
	return a
}

// noAnswer has the one code that the real agent gives all failures of a call.
func noAnswer(why error) error {
	return &client.Error{ErrorDetail: api.ErrorDetail{Code: api.CodeNoAnswer, Message: fmt.Sprint(why)}}
}

func (a *agent) Data(ctx context.Context, _, after string) (set api.DataSet, err error) {
	if err := a.travel(ctx, "get"); err != nil {
		return set, err
	}
	if err := a.withQuorum(ctx, func() {}); err != nil {
		return set, cmp.Or(ctx.Err(), err)
	}
	a.w.until(ctx, func() bool {
		set = a.w.set(a.id)
		return set.Tag != after && !a.isolated
	})
	if err := a.travel(ctx, "set"); err != nil {
		return api.DataSet{}, err
	}
	return set, nil
}

func (a *agent) ChangeData(ctx context.Context, _ string, change api.DataChange) (set api.DataSet, err error) {
	next := lock.Data{ID: change.ID, BeganEmpty: change.BeganEmpty, Revision: raft.Index(change.Revision)}
	for _, id := range change.Current {
		next.Current = append(next.Current, raft.NodeID(id))
	}
	a.powered(func() { a.w.judgeProposal(a.device, change) })
	err = a.locks.ChangeData(context.WithValue(ctx, dataKey{}, true), lock.Held{Name: lockName, Token: raft.Index(change.Token)}, next)
	a.w.locked(func() { set = a.w.set(a.id) })
	return set, err
}

func (a *agent) Members(ctx context.Context) (api.Members, error) {
	status, err := a.Status(ctx)
	return api.Members{Members: status.Members}, err
}

func (a *agent) Status(ctx context.Context) (status api.Status, err error) {
	if err := a.travel(ctx, "status"); err != nil {
		return status, err
	}
	a.w.locked(func() {
		service := api.Service{Name: lockName}
		for _, d := range a.w.devices {
			m := api.Member{ID: d.id, Name: d.name, Self: d == a.device, Drained: d.obstacle == drained}
			if m.Self || (d.heardSince(time.Now()) && a.heardSince(time.Now())) {
				m.State = api.MemberAlive
			}
			if d.linked() {
				m.LastContactMS = new(int64)
			} else if d.goneAt.After(a.booted) {
				m.LastContactMS = new(time.Since(d.goneAt).Milliseconds())
			}
			status.Members = append(status.Members, m)
			if d.id != a.w.set("").Holder {
				service.Standbys = append(service.Standbys, api.Standby{Device: d.id, DeviceName: d.name})
			}
		}
		status.Services = []api.Service{service}
	})
	return status, nil
}

func (a *agent) CallProgram(ctx context.Context, name, topic, to string, request []byte) ([]byte, error) {
	if topic == stream.Topic {
		a.w.locked(func() { a.w.judge.noteSent(request) })
	}
	if err := a.travel(ctx, "call"); err != nil {
		return nil, err
	}
	if want, typed := ctx.Value(wishKey{}).(wish); typed {
		a.w.locked(func() { a.w.judge.noteCall(topic, request, want) })
	}
	limited, cancel := context.WithTimeout(ctx, relayTimeout)
	defer cancel()
	answer, err := a.relay.Call(limited, raft.NodeID(to), name, topic, request)
	if err := a.travel(ctx, "answer"); err != nil {
		return nil, err
	}
	if err != nil {
		return nil, noAnswer(err)
	}
	return answer, nil
}

// send carries a call to another agent. A partition loses the request or the answer.
func (a *agent) send(ctx context.Context, to raft.NodeID, call []byte) ([]byte, error) {
	d := a.w.byID(string(to))
	reach := func() (peer *agent) {
		a.w.locked(func() {
			if d != nil && d.linked() && a.linked() {
				peer = d.agent
			}
		})
		return peer
	}
	if peer := reach(); peer != nil && peer.getsRoundTo(ctx) {
		served, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(peer.power, cancel)()
		answer, err := peer.relay.Receive(served, raft.NodeID(a.id), call)
		if reach() == peer && peer.power.Err() == nil {
			return answer, err
		}
	}
	pause(ctx, silence)
	return nil, errors.New("no word from the device")
}

// getsRoundTo waits until a busy agent handles a call, and reports whether the caller is still there.
func (a *agent) getsRoundTo(call context.Context) bool {
	var busy time.Duration
	a.w.locked(func() { busy = time.Until(a.busyUntil) })
	return busy <= 0 || pause(call, busy)
}

func (a *agent) ServeProgram(ctx context.Context, name, topic string, serve func(context.Context, string, []byte) ([]byte, error)) {
	for {
		number, from, request, err := a.relay.Next(ctx, name, topic)
		if err != nil || a.travel(ctx, "serve") != nil {
			return
		}
		answer, err := serve(ctx, string(from), request)
		if err != nil {
			answer = []byte(err.Error())
		}
		answer = slices.Clone(answer)
		if a.travel(a.power, "served") == nil {
			a.relay.Answer(name, number, answer, err != nil)
		}
	}
}
