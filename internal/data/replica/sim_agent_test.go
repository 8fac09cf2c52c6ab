package replica_test

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/data/replica"
)

const (
	// silence is the time after which the others notice that a device is off.
	silence = 2 * time.Second
	// relayTimeout ends a call that a device with power does not answer.
	relayTimeout = 60 * time.Second
)

// agent implements replica.Agent from one boot of a device to its power cut.
type agent struct {
	*device
	power   context.Context
	cut     context.CancelFunc
	topics  map[string]chan relayed
	replica *replica.Replica
	// fuse is the number of events until blown is closed. An event is a request or an answer that arrives.
	fuse  int
	blown chan struct{}
}

type relayed struct {
	from    string
	request []byte
	answer  chan relayAnswer
}

type relayAnswer struct {
	body []byte
	err  error
}

func noAnswer(why any) error {
	return &client.Error{ErrorDetail: api.ErrorDetail{Code: api.CodeNoAnswer, Message: fmt.Sprint(why)}}
}

// travel takes the time of one message. It depends on nothing that the order of goroutines could change, and
// differs enough that two devices seldom act at the same instant.
func (a *agent) travel(ctx context.Context, what string) error {
	a.w.locked(func() {
		if a.fuse--; a.fuse == 0 {
			close(a.blown)
		}
	})
	noise := crc32.ChecksumIEEE(fmt.Append(nil, a.w.seed, a.name, what, time.Since(a.w.began)))
	pause(ctx, time.Millisecond+time.Duration(noise%4_000_000))
	return cmp.Or(ctx.Err(), a.power.Err())
}

// ask runs a request in the cluster. A power cut may come before it, or before its answer.
func (a *agent) ask(ctx context.Context, what string, do func() error) error {
	err := a.travel(ctx, what)
	if err != nil {
		return err
	}
	a.w.locked(func() { err = do() })
	return cmp.Or(a.travel(ctx, what), err)
}

func (a *agent) Data(ctx context.Context, _, after string) (set api.DataSet, err error) {
	for {
		var changed <-chan struct{}
		err := a.ask(ctx, "get", func() error {
			set = a.w.set(a.id)
			changed = a.w.cluster.changed
			return nil
		})
		if err != nil {
			return api.DataSet{}, err
		}
		if set.Tag != after {
			return set, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func (a *agent) ChangeData(ctx context.Context, _ string, change api.DataChange) (set api.DataSet, err error) {
	err = a.ask(ctx, "change", func() error {
		err := a.w.changeSet(a.device, change)
		set = a.w.set(a.id)
		return err
	})
	return set, err
}

func (a *agent) Members(ctx context.Context) (api.Members, error) {
	status, err := a.Status(ctx)
	return api.Members{Members: status.Members}, err
}

func (a *agent) Status(ctx context.Context) (status api.Status, err error) {
	err = a.ask(ctx, "status", func() error {
		service := api.Service{Name: lockName}
		for _, d := range a.w.devices {
			m := api.Member{ID: d.id, Name: d.name, Self: d == a.device}
			if d.on() || time.Since(d.offSince) < silence {
				m.State = api.MemberAlive
			}
			status.Members = append(status.Members, m)
			if d.id != a.w.set("").Holder {
				service.Standbys = append(service.Standbys, api.Standby{Device: d.id, DeviceName: d.name})
			}
		}
		status.Services = []api.Service{service}
		return nil
	})
	return status, err
}

func (a *agent) topic(name string) chan relayed {
	if a.topics[name] == nil {
		a.topics[name] = make(chan relayed)
	}
	return a.topics[name]
}

func (a *agent) CallProgram(ctx context.Context, _, topic, to string, request []byte) ([]byte, error) {
	if err := a.travel(ctx, "call"); err != nil {
		return nil, err
	}
	var peer *agent
	var calls chan relayed
	a.w.locked(func() {
		if d := a.w.byID(to); d != nil && d.on() {
			peer = d.agent
			calls = peer.topic(topic)
		}
	})
	call := relayed{from: a.id, request: slices.Clone(request), answer: make(chan relayAnswer, 1)}
	for timeout := time.After(relayTimeout); peer != nil; {
		select {
		case calls <- call:
			calls = nil
		case answer := <-call.answer:
			if err := a.travel(ctx, "answer"); err != nil {
				return nil, err
			}
			return answer.body, answer.err
		case <-peer.power.Done():
			peer = nil
		case <-timeout:
			return nil, noAnswer("the program does not answer")
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	pause(ctx, silence)
	return nil, cmp.Or(ctx.Err(), noAnswer("no word from the device"))
}

func (a *agent) ServeProgram(ctx context.Context, _, topic string, serve func(context.Context, string, []byte) ([]byte, error)) {
	var calls chan relayed
	a.w.locked(func() { calls = a.topic(topic) })
	for {
		select {
		case <-ctx.Done():
			return
		case call := <-calls:
			if a.travel(ctx, "serve") != nil {
				call.answer <- relayAnswer{err: noAnswer("the program does not answer")}
				continue
			}
			body, err := serve(ctx, call.from, call.request)
			body = slices.Clone(body)
			if err != nil {
				body = nil
				err = noAnswer(err) // as the real agent has one code for all failures of a call
			}
			if a.travel(a.power, "served") == nil {
				call.answer <- relayAnswer{body, err}
			}
		}
	}
}
