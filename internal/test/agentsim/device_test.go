package agentsim

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/comms"
	"github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// device is a computer with an agent. Only the goroutine of the seed switches it on and off.
type device struct {
	w      *world
	place  int
	name   string
	client *client.Client
	card   *card
	boots  uint64
	// last is the state of the agent at the last power cut, if it was a member.
	last *api.Node
	// outboxHasGarbage means that a power cut may have spoiled a block of the outbox.
	outboxHasGarbage bool

	mu     sync.Mutex
	power  context.Context // of the newest boot
	cut    context.CancelFunc
	stop   context.CancelFunc // stops the agent in order, and it starts again
	socket *socket
	links  []comms.Link
}

func (w *world) newDevice(place int) *device {
	d := &device{w: w, place: place, name: string(rune('a' + place))}
	d.card = &card{dir: d.nextDir(), count: w.count, flush: fastFlush}
	d.client = newClient(d.dial)
	w.must(os.Mkdir(d.card.dir, 0o700))
	return d
}

func (d *device) nextDir() string { return filepath.Join(d.w.dir, fmt.Sprint(d.name, d.boots)) }

func (d *device) dial() (net.Conn, error) {
	d.mu.Lock()
	s := d.socket
	d.mu.Unlock()
	return s.dial()
}

// powered returns a context that ends with the power.
func (d *device) powered() context.Context {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.power
}

func (d *device) isOn() bool { return d.powered().Err() == nil }

// status returns nil if the agent does not answer.
func (d *device) status() *api.Status {
	ctx, cancel := context.WithTimeout(d.powered(), time.Second)
	defer cancel()
	s, err := d.client.Status(ctx)
	if err != nil {
		return nil
	}
	return &s
}

// boot starts a device whose card may have lost so many flushed writes.
func (d *device) boot(forgotten int) {
	w := d.w
	mode := oneOf(w.dice, powercut.Modes()...)
	w.note("%s boots; %d writes were not flushed, %d of %d flushed ones are in doubt too: %v",
		d.name, len(d.card.writes)-d.card.flushed, min(forgotten, d.card.flushed), d.card.flushed, mode)
	if d.card.flushesOutbox() {
		w.count("faults: a write to an outbox was torn")
		d.outboxHasGarbage = d.outboxHasGarbage || mode == powercut.Garbage
	}
	w.must(d.card.lose(forgotten, mode, w.seed))
	cfg, err := config.ForProgram(d.card.dir, w.settings(d))
	w.must(err)
	w.locks.endTenures(d)
	d.boots++
	d.mu.Lock()
	defer d.mu.Unlock()
	d.power, d.cut = context.WithCancel(context.Background())
	power := d.power
	platform := d.platform(power)
	w.agents.Go(func() {
		for power.Err() == nil && !w.failed() {
			d.runAgent(power, platform, cfg)
		}
		<-power.Done()
		w.must(os.RemoveAll(cfg.DataDir))
	})
}

func (d *device) runAgent(power context.Context, platform agent.Platform, cfg config.Config) {
	ctx, stop := context.WithCancel(power)
	defer stop()
	d.mu.Lock()
	d.stop = stop
	d.mu.Unlock()
	err := agent.RunOn(ctx, platform, cfg, agentLog{d, power})
	if err != nil && power.Err() == nil {
		d.w.violate("the agent of %s has ended: %v", d.name, err)
	}
}

func (d *device) platform(power context.Context) agent.Platform {
	return agent.Platform{
		Boot:           d.boots,
		LogOptions:     d.card.logOptions,
		OutboxTap:      d.card.beforeInOutbox,
		Addresses:      func([]string) []netip.Addr { return []netip.Addr{netip.MustParseAddr("192.168.178.100")} },
		WatchAddresses: func(context.Context) <-chan struct{} { return nil },
		Listen: func(string, string) (net.Listener, error) {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.socket = newSocket(power)
			return d.socket, power.Err()
		},
		OpenUDP: func(config.UDPConfig) (agent.UDPLink, error) {
			return plug(d, power, func() agent.UDPLink { return d.w.network.openUDP(d.place) })
		},
		OpenMQTT: func(cfg mqttcomms.Config) (agent.MQTTLink, error) {
			return plug(d, power, func() agent.MQTTLink { return d.w.network.openMQTT(d.place, cfg) })
		},
	}
}

// plug opens a link that ends with the power.
func plug[L comms.Link](d *device, power context.Context, open func() L) (link L, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if power.Err() != nil {
		return link, power.Err()
	}
	link = open()
	d.links = append(d.links, link)
	return link, nil
}

func (d *device) restartAgent() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stop()
}

// cutPower does nothing on a device that is off.
func (d *device) cutPower() {
	if !d.isOn() {
		return
	}
	d.last = nil
	if s := d.status(); s != nil && s.Node.State == "member" {
		d.last = &s.Node
	}
	synctest.Wait() // no goroutine is within a write now, and none goes on before the end of this function
	d.w.note("%s loses its power", d.name)
	var err error
	d.card, err = d.card.cutPower(d.nextDir())
	d.w.must(err)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, link := range d.links {
		d.w.must(link.Close())
	}
	d.links = nil
	d.cut()
}

// agentLog adds the log of an agent to the history, for as long as it has power.
type agentLog struct {
	device *device
	power  context.Context
}

func (l agentLog) Write(line []byte) (int, error) {
	if l.power.Err() == nil {
		if bytes.Contains(line, []byte("level=ERROR")) {
			_, message, _ := bytes.Cut(line, []byte("msg="))
			l.device.w.count(fmt.Sprintf("errors in a log: %.40s", message))
		}
		_, text, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" ")) // without the date
		l.device.w.note("%s logs %s", l.device.name, text)
	}
	return len(line), nil
}
