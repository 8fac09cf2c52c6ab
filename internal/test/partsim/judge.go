package partsim

import (
	"cmp"
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// judge keeps the plain device. Most exceptions change that device in the way that their text says.
type judge struct {
	w     *world
	plain *host
	// floor has the version that has last used the data for each part, and copied that of the standbys' data.
	floor, copied map[string]int
	// peak is like floor, but falls only once a rollback has settled.
	peak      map[string]int
	chosen    map[string]int  // the version that a person has last started
	tried     map[string]bool // a person has started the part since it broke
	owed      map[string]bool // the gate has refused a person's start
	botched   bool            // a migration that a person has started has failed
	jobDone   bool            // when the service last settled, and no job has started since
	passed    bool            // a person has started a newer app after the success of its job
	commanded bool            // the owner has typed a command since the service last settled without a failure
	fresh     bool            // no part has started since a new holder or an order
	follows   bool            // the containers that edgeraft renews may take the images of their tags
	mayMove   bool
	absences  []*absence // the first reboot first
	// starts has the last start of each part that worked when the service last settled, while only parts have failed since.
	starts  map[string]int
	crossed bool // a person has made or started a container before edgeraft had made them all
}

func (j *judge) begin(w *world) {
	*j = judge{w: w, floor: map[string]int{}, copied: map[string]int{}, peak: map[string]int{}, tried: map[string]bool{}}
	j.chosen = map[string]int{}
	j.startAll()
}

func (j *judge) use(e Exception) {
	j.w.Used[e.Name]++
	j.w.trace("EXCEPTION %s", e.Name)
}

// wanted reports whether a part of the plain device runs, or is between two starts.
func wanted(s *slot) bool {
	crashed := s.state == reconcile.Ended && !s.halted
	lives := s.runs() || crashed
	return lives && !s.Job
}

// startAll replaces the plain device by one that runs the accepted files of the last holder.
func (j *judge) startAll() {
	d := j.w.home
	continues := d.super != nil && d.super.plan.Early // by rule 6, no order replaces those containers
	p := newHost(&clock{}, d.setup)
	p.gate = true
	p.version = d.version
	p.tags = maps.Clone(d.tags)
	p.images = maps.Clone(d.images)
	for i, s := range p.slots {
		s.broken = d.slots[i].broken
		if s.loose = true; !d.setup.Units {
			p.create(s, d.tagged(s, d.accepted), true)
			if d.lacksTag() || continues { // the containers keep their images
				s.image = cmp.Or(j.plain.slots[i].image, d.released(s, j.floor[s.Name]))
			}
		}
		p.run(s, person)
	}
	p.pass(2 * jobTime)
	j.plain = p
	j.crossed = false
	j.fresh = true
	j.botched = false
	j.passed = false
	j.jobDone = false
	j.owed = map[string]bool{}
}

// imported follows `data import`, which starts the stopped containers.
func (j *judge) imported() {
	for _, s := range j.plain.slots {
		if s.halted && s.start != 0 {
			j.plain.run(s, policy)
		}
	}
	j.plain.pass(2 * jobTime)
}

func (j *judge) handsOver() {
	stopped := slices.ContainsFunc(j.plain.slots, func(s *slot) bool { return s.halted })
	if j.w.Waits || !stopped {
		j.w.fail("the service is handed over without a cause")
	}
	j.use(handedOver)
	j.mayMove = true
	j.startAll()
}

// pulledInto follows a container that edgeraft makes from a tag which has moved during that action.
func (j *judge) pulledInto(s *slot, i image) {
	j.use(disturbed)
	j.plain.slot(s.Name).image = i
}

// made follows each container that edgeraft makes.
func (j *judge) made(d *device, s *slot, verb reconcile.Verb) {
	switch plain := j.plain.slot(s.Name); {
	case d != j.w.home:
	case !plain.exists():
		j.plain.create(plain, s.image, true)
		j.plain.images[s.image.id()] = true
	case verb >= reconcile.Recreate && j.follows:
		plain.image = s.image
	}
}

// hold stops a part so that no boot starts it.
func (j *judge) hold(s *slot) {
	j.plain.stop(s)
	s.start = 0
}

func (j *judge) halted() {
	j.overruleAbsences()
	for _, s := range j.plain.slots {
		j.hold(s)
	}
}

// took follows the beginning of each run.
func (j *judge) took(d *device) {
	if d == j.w.home {
		for _, a := range j.absences {
			a.waits = a.waits && d.rebooting
		}
		return
	}
	if slices.ContainsFunc(j.absences, func(a *absence) bool { return a.waits && a.device != d }) {
		j.w.fail("the service starts on another device, although it waits for the owner")
	}
	away := j.absenceOf(d)
	caused := j.mayMove || j.unfit() || away != nil
	if !caused && !j.lostImage() {
		j.w.fail("the service has moved without a cause")
	}
	j.use(moved)
	j.w.home.edited = false
	j.w.home = d
	j.w.owner.unseen = nil
	j.floor = maps.Clone(j.copied)
	clear(j.tried)
	if away != nil {
		j.returned(away)
		return
	}
	j.startAll()
}

func (j *judge) booted(d *device) {
	if a := j.absenceOf(d); a != nil && a.plain != nil {
		j.boot(a.plain)
	}
	stopped := j.w.cluster.Halted && !d.card.Waking
	if d == j.w.home && !stopped {
		j.boot(j.plain)
	}
}

func (j *judge) boot(plain *host) {
	for _, s := range plain.slots {
		hasRun := s.Restart == "always" && s.start != 0
		returns := hasRun && !s.edited
		if returns || plain.setup.Units {
			plain.run(s, policy)
		}
	}
}

func (j *judge) setBroken(s *slot, broken bool) {
	s.broken = broken
	s.unplugged = s.unplugged && broken
	j.plain.slot(s.Name).broken = broken
	delete(j.tried, s.Name)
}

func (j *judge) begins(t *typing) {
	for i, s := range t.device.slots {
		if s.Job && t.startsPart(s.Name) {
			j.botched = false
			j.passed = false
		}
		unmade := !s.exists() && j.plain.slots[i].exists()
		j.crossed = j.crossed || unmade
	}
}

// typed gives the plain device a command that has ended on the last holder.
func (j *judge) typed(t *typing) (err error) {
	d := t.device
	for i, s := range j.plain.slots {
		actual := d.slots[i]
		switch {
		case !slices.Contains(t.parts, s.Name):
		case t.verb == "api stop" && t.missed:
			if wanted(s) {
				j.use(unheard)
			}
			return nil
		case t.verb == prune && t.removed(i):
			if wanted(s) {
				j.use(pruned)
			}
			j.plain.remove(s)
		case t.verb == prune && wanted(s): // it must not be between two starts
			j.plain.run(s, policy)
		case t.verb == prune && s.Job: // the plain device's clock is ahead, so there it has ended already
			if t.before[i].runs() && s.exists() {
				j.plain.run(s, policy)
			}
		case t.verb == up || t.verb == create:
			if actual.recreations == t.before[i].recreations {
				break
			}
			if s.loose = false; wanted(s) && actual.state == reconcile.Created {
				j.use(recreated)
			}
		}
		begun := actual.start != t.before[i].start || !t.before[i].runs()
		if begun && t.startsPart(s.Name) {
			j.owed[s.Name] = actual.state == reconcile.Refused
			j.tried[s.Name] = j.w.Waits || !d.setup.Units
		}
	}
	for task := j.plain.begin(t.ops(j.plain, t.parts), func(e error) { err = e }); !task.ended; {
		j.plain.pass(stepTime)
	}
	j.plain.pass(2 * jobTime)
	return err
}

// foundEdit follows the moment in which a supervisor is told of changed files.
func (j *judge) foundEdit(d *device) {
	if d.setup.Units {
		return
	}
	for _, s := range j.plain.slots {
		stopped := !s.Job && !wanted(s)
		if !stopped && !d.super.plan.Memory.Notes[s.Name].Early {
			j.use(edited)
			j.plain.stop(s)
			s.edited = true
		}
	}
}

// started follows each start of a program.
func (j *judge) started(d *device, s *slot, i image, by actor) {
	if by == edgeraft {
		j.checkLease(d)
	}
	if d != j.w.home {
		return
	}
	delete(j.owed, s.Name)
	upgrade := by == person && i.version > max(j.floor[s.Name], 1) // the first version is none, even if the part has no floor yet
	if upgrade && !s.Job {
		j.passed = j.jobDone
	}
	j.jobDone = j.jobDone && !s.Job
	if j.fresh && s.Name != "" { // a one-off container has no name
		j.firstStart(by)
	}
	for _, p := range d.slots {
		migrates := s.Job && p.Image == s.Image
		switch {
		case p == s && by != edgeraft:
			j.floor[p.Name] = i.version
			j.chosen[p.Name] = i.version
		case p == s || migrates:
			j.floor[p.Name] = max(j.floor[p.Name], i.version)
		default:
			continue
		}
		j.peak[p.Name] = max(j.peak[p.Name], i.version)
		j.copied[p.Name] = min(j.copied[p.Name], j.floor[p.Name])
	}
}

// firstStart ends the replacement of the containers. If a person causes it, some may have been left as they were.
func (j *judge) firstStart(by actor) {
	j.fresh = false
	if by != person {
		return
	}
	for i, s := range j.w.home.slots {
		left := s.exists() && !s.loose
		if plain := j.plain.slots[i]; left && s.image.version != plain.image.version {
			j.use(disturbed)
			plain.image = s.image
		}
	}
}

// renews follows the decision to make all containers from their tags.
func (j *judge) renews() {
	j.follows = true
	j.passed = false
	switch {
	case j.fresh:
	case slices.ContainsFunc(j.plain.slots, j.hookIsOff):
		j.use(hooked)
	case slices.ContainsFunc(j.plain.slots, j.tooOld), slices.ContainsFunc(j.w.home.slots, j.trails):
		j.use(outdated)
	default:
		j.follows = false
	}
}

func (j *judge) hookIsOff(s *slot) bool {
	return s.Hooked && j.w.home.tags[s.image.reference] != s.image.version
}

func (j *judge) tooOld(s *slot) bool { return s.exists() && s.image.version < j.peak[s.Name] }

// trails reports whether a job is older than an app that has used the data.
func (j *judge) trails(job *slot) bool {
	if !job.Job || j.w.cluster.meant != nil {
		return false
	}
	newer := func(s *slot) bool { return s.Image == job.Image && j.floor[s.Name] > job.image.version }
	return job.exists() && slices.ContainsFunc(j.plain.slots, newer)
}

// unfit reports whether the last holder has neither containers nor accepted files for the present data.
func (j *judge) unfit() bool {
	d := j.w.home
	if j.w.cluster.meant != nil {
		return false
	}
	named := slices.ContainsFunc(d.slots, func(s *slot) bool { return d.tagged(s, d.accepted).version < j.peak[s.Name] })
	return named && slices.ContainsFunc(j.plain.slots, j.tooOld)
}

// lostImage reports whether an order has asked for a part of which a prune has left neither container nor tag.
func (j *judge) lostImage() bool {
	d := j.w.home
	gone := func(s *slot) bool { return !s.exists() && d.tagged(s, d.accepted).version == 0 }
	return j.fresh && slices.ContainsFunc(d.slots, gone)
}
