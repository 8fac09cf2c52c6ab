package agentsim

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/internal/test/simlan"
)

const brokerURL = "mqtt://192.0.2.100"

// setup has what a seed chooses once.
type setup struct {
	devices    int
	founders   int // the others join later
	transports string
	heartbeat  time.Duration
	delay      time.Duration // of a packet
}

func newSetup(d *dice) setup {
	s := setup{
		devices:    oneOf(d, 3, 3, 3, 4, 5),
		transports: oneOf(d, "udp", "udp", "mqtt", "mqtt", "udp,mqtt"),
		heartbeat:  oneOf(d, 200*time.Millisecond, 500*time.Millisecond, time.Second, 5*time.Second, 30*time.Second),
		delay:      oneOf(d, time.Millisecond/2, 2*time.Millisecond, 10*time.Millisecond),
	}
	s.founders = 3 + d.below(s.devices-2)
	return s
}

func (s setup) election() time.Duration { return 3 * s.heartbeat }

func (s setup) shortestTTL() time.Duration { return 4 * s.election() }

// stretch makes a time grow with a long heartbeat, so that faults and programs keep their ratio to the timeouts.
func (s setup) stretch(d time.Duration) time.Duration { return pace.Pace(s.heartbeat).Stretch(d) }

// world has all that belongs to one seed.
type world struct {
	*history
	setup
	seed    uint64
	dice    *dice // of the goroutine of the seed
	dir     string
	network *network
	all     []*device
	agents  sync.WaitGroup

	operator operator
	keys     keysJudge
	locks    locksJudge
	jobs     jobsJudge
	commands commandsJudge

	subscribers []*subscriber
}

func newWorld(seed uint64, dir string) *world {
	w := &world{history: &history{began: time.Now(), counts: counts{}}, seed: seed, dice: newDice(seed, 0), dir: dir}
	w.setup = newSetup(w.dice)
	w.note("seed %d: %d of %d devices found a cluster over %s, with a heartbeat of %v and a delay of %v",
		seed, w.founders, w.devices, w.transports, w.heartbeat, w.delay)
	w.network = newNetwork(newDice(seed, 1), w.delay)
	w.operator = operator{w: w, dice: newDice(seed, 2)}
	w.jobs.jobs = map[string]*job{}
	w.commands = commandsJudge{batches: map[string][]string{}, indexes: map[string]uint64{}}
	w.subscribers = newSubscribers(seed)
	for place := range w.devices {
		w.all = append(w.all, w.newDevice(place))
	}
	for _, d := range w.all {
		d.boot(0)
	}
	return w
}

func (w *world) settings(d *device) map[string]string {
	settings := map[string]string{
		"name":             d.name,
		"transports":       w.transports,
		"discovery":        "off",
		"timing.heartbeat": w.heartbeat.String(),
		"timing.election":  w.election().String(),
		"limits.log_bytes": fmt.Sprint(1 << 20), // so there are snapshots
		"volatile_storage": "allow",             // the files may be in memory
	}
	if strings.Contains(w.transports, "udp") {
		var peers []string
		for _, other := range w.all {
			if other != d {
				peers = append(peers, simlan.Addr(other.place).String())
			}
		}
		settings["peers"] = strings.Join(peers, ",")
	}
	if strings.Contains(w.transports, "mqtt") {
		settings["mqtt.brokers"] = brokerURL
	}
	return settings
}

// await polls a condition, which returns what is still missing. It is a violation if that lasts.
func (w *world) await(what string, limit time.Duration, missing func() error) {
	deadline := time.Now().Add(limit)
	for pause := 50 * time.Millisecond; !w.failed(); pause = min(2*pause, w.stretch(time.Second)) {
		err := missing()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			w.noteStatus()
			w.violate("not within %v: %s: %v", limit, what, err)
		}
		time.Sleep(pause)
	}
}

func (w *world) noteStatus() {
	for _, d := range w.all {
		if s := d.status(); s != nil {
			w.note("%s shows %+v %+v; leader %q; findings %+v", d.name, s.Answer, s.Node, s.Cluster.LeaderName, s.Findings)
		}
	}
}

// end switches everything off.
func (w *world) end() {
	for _, d := range w.all {
		d.cutPower()
		d.client.Close()
	}
	w.agents.Wait()
	time.Sleep(w.stretch(time.Minute)) // for the last timers of the network
}
