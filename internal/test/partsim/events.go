package partsim

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// faults has the events that do not wait for the owner.
var faults = []string{"outage", "reconnect", "power cut", "failover", "kill supervisor", "restart supervisor", "restart dockerd", "stall dockerd", "crash"}

// failures has the events that only concern the parts which they name.
var failures = []string{"crash", "break", "repair", "ruin", "unplug", "plug"}

// events has the steps that are no commands for Docker or systemd.
var events = map[string]func(w *world, args []string){
	"outage":             bare(func(w *world) { w.cluster.cut = true }),
	"reconnect":          bare((*world).reconnect),
	"power cut":          bare((*world).powerCut),
	"failover":           bare((*world).failover),
	"kill supervisor":    bare((*world).killSupervisor),
	"restart supervisor": bare((*world).restartSupervisor),
	"restart dockerd":    bare((*world).restartDocker),
	"stall dockerd":      bare((*world).stallDocker),
	"crash":              forParts(func(w *world, s *slot) { w.home.end(s, reconcile.Killed) }),

	"reboot":        bare((*world).reboot),
	"unplug":        forParts(func(w *world, s *slot) { w.setUnplugged(s, true) }),
	"plug":          forParts(func(w *world, s *slot) { w.setUnplugged(s, false) }),
	"ruin":          forParts((*world).ruin),
	"break":         forParts(func(w *world, s *slot) { w.judge.setBroken(s, true) }),
	"repair":        forParts(func(w *world, s *slot) { w.judge.setBroken(s, false) }),
	"version":       (*world).setVersion,
	"configure":     bare((*world).configure),
	"apt upgrade":   forParts((*world).upgradePackage),
	"terminate":     forParts((*world).terminate),
	"up on standby": online((*world).upOnStandby),
	"spoil standby": bare((*world).spoilStandby),
	"accept older images": bare(func(w *world) {
		w.cluster.meant = []string{"app"}
		w.announce()
	}),
	"forbid freezing": bare(func(w *world) { w.home.barred = errors.New("the kernel cannot freeze") }),
	"edit":            bare((*world).edit),
	"fetch":           online((*world).fetch),

	"edgeraft data import":     online((*world).importData),
	"edgeraft service stop":    online((*world).serviceStop),
	"edgeraft service start":   online((*world).serviceStart),
	"edgeraft service restart": online((*world).serviceRestart),
	"edgeraft service add":     online((*world).serviceAdd),
	"edgeraft service move":    online((*world).serviceMove),
}

func bare(do func(*world)) func(*world, []string) { return func(w *world, _ []string) { do(w) } }

func forParts(do func(*world, *slot)) func(*world, []string) {
	return func(w *world, names []string) {
		for _, name := range w.Setup.inOrder(names) {
			do(w, w.home.slot(name))
		}
	}
}

// orderTime is the time for which a command of edgeraft waits for its result.
const orderTime = 12 * time.Second

// online is for a command of edgeraft, which fails without a quorum.
func online(do func(*world)) func(*world, []string) {
	return func(w *world, _ []string) {
		w.pass(restartTime)
		if !w.cluster.cut && w.home.super != nil {
			do(w)
			w.announce()
			w.pass(orderTime)
		}
	}
}

func (w *world) powerCut() {
	w.owner.blind(w.home, true)
	for _, d := range w.devices {
		d.cutPower(bootTime)
	}
	w.elect()
}

func (w *world) failover() {
	w.owner.blind(w.home, true)
	w.judge.mayMove = true
	w.home.cutPower(time.Minute)
}

func (w *world) killSupervisor() {
	w.owner.blind(w.home, false)
	w.home.killSupervisor()
}

func (w *world) restartSupervisor() {
	if s := w.home.super; s != nil {
		s.quit()
	}
}

func (w *world) restartDocker() {
	d := w.home
	if d.dockerDown || w.Setup.Units {
		return
	}
	w.owner.blind(d, true)
	d.stopDocker()
	d.after(restartTime, func() {
		if !d.off {
			d.startDocker()
		}
	})
}

func (w *world) setUnplugged(s *slot, unplugged bool) {
	if w.Setup.Units {
		return
	}
	s.unplugged = unplugged
	w.judge.setBroken(s, unplugged)
	if unplugged {
		w.home.end(s, reconcile.Failure)
		w.judge.mayMove = w.judge.mayMove || len(w.Setup.Parts) == 1
	}
	w.announce()
}

// ruin breaks a part on all devices, as does a host that it needs and that is off.
func (w *world) ruin(s *slot) {
	for _, d := range w.devices {
		d.slot(s.Name).broken = true
	}
	w.judge.setBroken(s, true)
	w.home.end(s, reconcile.Failure)
}

func (w *world) setVersion(args []string) {
	version, err := strconv.Atoi(strings.Join(args, " "))
	if err != nil {
		w.fail("invalid version: %w", err)
	}
	w.home.version = version
	w.home.editFiles()
	w.judge.plain.version = version
}

func (w *world) configure() {
	w.home.settings++
	w.home.editFiles()
}

func (w *world) edit() {
	if d := w.home; d.killAt == 0 {
		d.edited = true
	}
}

func (w *world) fetch() {
	for _, d := range w.devices {
		if d == w.home {
			continue
		}
		d.accepted = w.home.accepted
		d.version = d.accepted
		for _, s := range w.home.slots {
			if i := w.home.tagged(s, d.accepted); i.version > d.tags[i.reference] {
				d.store(i)
			}
		}
	}
}

func (w *world) serviceStop() {
	if !w.cluster.Halted {
		w.cluster.Halted = true
		w.judge.halted()
	}
}

func (w *world) serviceStart() {
	if w.cluster.Halted {
		w.cluster.Halted = false
		w.cluster.freeAt = w.now
	}
	w.serviceRestart()
}

func (w *world) serviceRestart() {
	if w.cluster.Halted {
		return
	}
	w.cluster.StartRequests++
	failover.OrderStart(&w.cluster.way)
	w.judge.overruleAbsences()
	w.judge.startAll()
}

func (w *world) serviceAdd() {
	d := w.home
	if w.cluster.Halted {
		return
	}
	runs := d.gate && d.super.plan.Status.Standing == reconcile.Serving
	if runs && !d.unaccepted() {
		return
	}
	d.accept()
	for _, s := range d.slots {
		d.resolve(s)
	}
	d.added++
	clear(w.judge.tried)
	w.judge.startAll()
	d.super.quit()
}

// standby returns a device that is ready, or nil.
func (w *world) standby() *device {
	ready := func(d *device) bool {
		candidate := d != w.home && d.super != nil
		return candidate && d.super.unfit() == nil
	}
	if i := slices.IndexFunc(w.devices, ready); i >= 0 {
		return w.devices[i]
	}
	return nil
}

func (w *world) serviceMove() {
	if w.holds(w.home) {
		w.cluster.successor = w.standby()
		if to := w.cluster.successor; to != nil {
			w.place(to)
		}
		w.judge.mayMove = true
	}
}

// stallTime is the time for which dockerd does not answer, or apt keeps a unit stopped.
const stallTime = 3 * time.Second

func (w *world) stallDocker() {
	d := w.home
	if d.dockerDown || w.Setup.Units {
		return
	}
	d.stall()
	w.pass(stallTime)
}

// upgradePackage does not start the unit again, because it is not enabled.
func (w *world) upgradePackage(s *slot) {
	d := w.home
	w.pass(restartTime)
	if !d.works(s) || w.cluster.cut {
		return
	}
	d.upgrading = true
	d.begin(d.stopJobs([]string{s.Name}, person), func(error) {})
	w.pass(stallTime)
	d.upgrading = false
	d.changed()
}

func (w *world) importData() {
	if d := w.home; d.gate && !w.Setup.Units {
		d.chosen = true
		d.super.step(lease.Stop{Cause: errEnded})
	}
}

func (w *world) terminate(s *slot) {
	if d := w.home; d.works(s) {
		s.signalled = true
		d.terminate(s)
	}
}

func (w *world) upOnStandby() {
	if d := w.standby(); d != nil && w.home.gate {
		d.begin(d.composeUp(w.Setup.names()), func(error) {})
	}
}

func (w *world) spoilStandby() {
	if d := w.standby(); d != nil {
		d.spoiled = true
	}
}
