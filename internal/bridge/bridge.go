package bridge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

const (
	// keepAlive lets the broker say "offline" 4.5 s after the death of the bridge.
	keepAlive = 3 * time.Second
	// handover is how long requests wait at the broker for the next leader.
	handover = 15 * time.Second
)

// Config has the settings of a Bridge.
type Config struct {
	Rules
	Access   mqttcomms.Access // one broker
	Cluster  string           // its name
	Socket   string           // of the agent
	MaxValue int              // bytes of a value or a command
	Log      *slog.Logger
	// AskMember calls CanSucceed on the member with this ID.
	AskMember func(ctx context.Context, id, question string) error
}

// Bridge shares keys and commands at a broker while this device leads.
type Bridge struct {
	cfg     Config
	topics  topics
	agent   *client.Client
	terms   chan *term    // capacity 1: the newest; nil while this device does not lead
	role    role          // used by Update alone
	cutOff  wakeup.Signal // a login at the broker has failed
	trouble trouble
	losses  losses
	tally   tally
}

// New returns a Bridge that waits for Update.
func New(cfg Config) *Bridge {
	return &Bridge{cfg: cfg, topics: topics{cfg.Cluster}, agent: client.New(cfg.Socket), terms: make(chan *term, 1), cutOff: wakeup.New()}
}

// Update tells the bridge the status of this device. It never blocks. Only one goroutine may call it.
func (b *Bridge) Update(s api.Status) {
	next, changed := b.role.observe(s, time.Now())
	if changed {
		replace(b.terms, next)
	}
}

// replace puts a value into a channel of capacity 1 that has no other sender.
func replace[T any](newest chan T, value T) {
	select {
	case <-newest:
	default:
	}
	newest <- value
}

// Run bridges in each term that this device leads, until ctx ends.
func (b *Bridge) Run(ctx context.Context) error {
	defer b.agent.Close()
	var passing sync.WaitGroup
	defer passing.Wait()
	passing.Go(func() { b.passOnWhenCutOff(ctx) })
	stop := func() {}
	for {
		select {
		case t := <-b.terms:
			stop()
			stop = b.start(ctx, t)
		case <-ctx.Done():
			stop()
			return nil
		}
	}
}

// start bridges until stop is called. It does nothing for a nil term.
func (b *Bridge) start(ctx context.Context, t *term) (stop func()) {
	if t == nil {
		return func() {}
	}
	shared := &mqttcomms.SharedClient{
		Access: b.cfg.Access, ClientID: clientID(t.cluster), KeepAlive: keepAlive, Will: b.topics.state(), Handover: handover,
		MaxPayload: b.cfg.MaxValue, Logger: b.cfg.Log,
		Report: func(err error, refused bool) {
			b.trouble.report(err, refused || errors.Is(err, errDeaf) || errors.Is(err, errNoListing) || errors.Is(err, errOtherCluster))
		},
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		shared.Retry(ctx, func() error { return b.connectAndServe(ctx, shared, t) })
	})
	return func() {
		cancel()
		running.Wait()
		b.trouble.report(nil, false)
	}
}

// clientID has the 23 bytes that every broker accepts. It differs between clusters of the same name.
func clientID(clusterID string) string {
	return fmt.Sprintf("edgeraft-bridge-%07x", crc32.ChecksumIEEE([]byte(clusterID))>>4)
}

func (b *Bridge) connectAndServe(ctx context.Context, shared *mqttcomms.SharedClient, t *term) error {
	if err := b.confirmLead(ctx); err != nil {
		return err
	}
	// A broker that was away may come back from a file, with requests that are long done. So only the
	// first attempt after a handover takes the requests that wait there.
	resume := time.Since(t.ledUntil) < handover
	t.ledUntil = time.Time{}
	s := newSession(b, t)
	var err error
	if s.broker, err = shared.Connect(ctx, resume, s.receive); err != nil {
		b.cutOff.Wake()
		return err
	}
	err = s.serve(ctx)
	if s.wasOnline && ctx.Err() == nil {
		b.losses.addConnection(err, time.Now())
	}
	s.broker.Close(!errors.Is(err, errOtherCluster)) // the will would mark the other bridge as offline
	return err
}

// confirmLead keeps a deposed leader from taking the connection away from its successor.
func (b *Bridge) confirmLead(ctx context.Context) error {
	if _, err := b.agent.List(ctx, "\x00", client.ListOptions{}); err != nil { // no key has a NUL
		return fmt.Errorf("confirm that this device leads: %w", err)
	}
	s, err := b.agent.Status(ctx)
	if err != nil {
		return fmt.Errorf("confirm that this device leads: %w", err)
	}
	if !leads(s) {
		return errors.New("this device no longer leads")
	}
	return nil
}

// Sum is equal on devices with equal rules and the same address of the broker. It is never 0.
func (b *Bridge) Sum() uint32 {
	address := strings.ToLower(mqttcomms.BrokerAddress(b.cfg.Access.Brokers[0]))
	return max(crc32.Update(b.cfg.Sum(), crc32.IEEETable, []byte(address)), 1)
}

// Facts is what the status shows of a Bridge.
type Facts struct {
	Status  api.Bridge
	Problem string // what needs a person, or ""
	Refusal string // why a request of the last minutes changed nothing, or ""
	// Overload says why requests of the last minutes were dropped, or may have been. It is "" if all came within the rate.
	Overload string
}

// Facts returns the state of the bridge on a device that leads, or that does not.
func (b *Bridge) Facts(leading bool) Facts {
	f := b.tally.facts()
	f.Status.Broker = b.cfg.Access.Brokers[0]
	if leading {
		f.Problem = cmp.Or(b.trouble.text(), b.losses.text(time.Now()))
	} else {
		f.Status.State = api.BridgeStandby
	}
	if f.Status.State == api.BridgeOffline {
		f.Status.Error = b.trouble.last()
	}
	return f
}
