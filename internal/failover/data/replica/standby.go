package replica

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/stream"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/sys/bulk"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

const (
	// heartbeat is the pause after a call with a version. The further calls of an idle stream take one part in
	// beatShare of the allowed loss, up to slowHeartbeat. If one is a heartbeat late, the standby asks again.
	// Both together must be shorter than silentFor.
	heartbeat     = 2 * time.Second
	slowHeartbeat = 6 * time.Second
	beatShare     = 10
	// maintainEvery is the least pause between two looks for changes from outside. They take one part in
	// maintainShare of the time at most.
	maintainEvery = 10 * time.Second
	maintainShare = 200
	// rereadEvery is the time after which a standby reads all files again, to find those that its card has damaged.
	rereadEvery = 7 * 24 * time.Hour
	// idleBytes is more than the call of an idle stream has.
	idleBytes = 256
	// After a failure, a standby waits for stuckPause, and for stuckShare times the duration of its last scan.
	stuckPause = 3 * time.Second
	stuckShare = 10
)

var (
	errNotHolder = errors.New("the sender does not hold the lock")
	errChoice    = errors.New("it has more data of its own than the service has")
	errMQTT      = errors.New("only the MQTT broker leads to the holder; --data-over-mqtt allows that")
)

// standby keeps this device in a stream while another one holds the lock. It belongs to one goroutine.
type standby struct {
	*Replica
	session      uint64 // changes with each scan
	scannedID    string
	scannedAt    time.Time
	scanTook     time.Duration
	nextMaintain time.Time
	nextScrub    time.Time
	settled      takeover.Version
	routed       int64 // view.received at the last check of the route
	askedToken   uint64
	askedAt      time.Time
	wasCurrent   bool // at the last look at the set
}

func (s *standby) run(ctx context.Context) {
	for ctx.Err() == nil {
		v, changed := s.readView()
		if v.tenure == nil {
			s.noteStuck(s.step(ctx, v))
		}
		pause(ctx, s.restAfter(v), changed)
	}
}

// idleBeat returns the longest pause between two calls of a stream.
func (c Config) idleBeat() time.Duration {
	return min(max(c.MaxLoss()/beatShare, heartbeat), slowHeartbeat).Truncate(time.Second)
}

// askAfter returns the time without a call after which a standby asks for a stream again.
func (c Config) askAfter() time.Duration { return c.idleBeat() + heartbeat }

// restAfter returns the time for which nothing is due, unless the view changes.
func (s *standby) restAfter(v view) time.Duration {
	switch {
	case v.tenure != nil:
		return time.Hour
	case v.scrubbing && time.Now().Before(s.nextScrub):
		return min(time.Until(s.nextScrub), retryPause)
	case !v.scrubbing && v.stuck == nil && time.Since(v.heard) < s.idleBeat():
		return min(s.askAfter()-time.Since(v.heard), max(time.Until(s.nextMaintain), retryPause))
	}
	return retryPause
}

func (r *Replica) noteStuck(err error) {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, errHolding) {
		return
	}
	r.update(func(v *view) {
		v.stuck = err
		v.stuckAt = time.Now()
	})
}

func (v view) hasOtherHolder() bool {
	return v.set != nil && v.set.ID != "" && v.set.Holder != "" && v.set.Holder != v.set.Device
}

// noteSet has a standby that has left the set ask for a stream at once. The holder may have a new supervisor,
// which knows nothing of the streams of its predecessor.
func (s *standby) noteSet(set *api.DataSet) {
	current := set != nil && slices.Contains(set.Current, set.Device)
	if s.wasCurrent && !current {
		s.askedToken = 0
	}
	s.wasCurrent = current
}

func (s *standby) step(ctx context.Context, v view) error {
	s.noteSet(v.set)
	intent, owed := v.owedChoice()
	rest := stuckPause + stuckShare*s.scanTook
	if owed { // the service is down meanwhile
		rest = stuckPause
	}
	switch token := v.owesLook(); {
	case token != 0:
		return s.lookFor(ctx, token)
	case time.Since(v.stuckAt) < rest:
		return nil
	case v.broken != nil || (time.Now().After(s.nextMaintain) && !s.serving.Load()):
		return s.maintain(ctx, v)
	case owed:
		return s.finishChoice(ctx, intent)
	case v.set != nil && v.set.Holder == "" && s.settled != v.copy.Version:
		return s.settle(ctx, v)
	case !v.hasOtherHolder() && !v.sealed:
		return s.scrub(ctx, v)
	case !v.hasOtherHolder() || v.awaitsChoice():
		return nil
	case v.hasOwnData():
		return s.resolveOwnData(ctx, v)
	case !v.scanned || s.scannedID != v.set.ID || time.Since(s.scannedAt) >= rereadEvery:
		return s.scan(ctx, v)
	case s.askedToken == v.set.Token && (time.Since(v.heard) < s.askAfter() || time.Since(s.askedAt) < retryPause):
		return s.scrub(ctx, v)
	}
	s.askedToken = v.set.Token
	s.askedAt = time.Now()
	s.update(func(v *view) {
		v.heard = time.Time{}
		v.session = s.session
	})
	s.askForStream(ctx, v.set.Holder)
	return nil
}

// askHolder reports whether a device has answered, and has put its data in use.
func (r *Replica) askHolder(ctx context.Context, holder string) (_ Description, runs bool) {
	ctx, cancel := context.WithTimeout(ctx, heartbeat)
	defer cancel()
	d, err := call[Description](ctx, r.Agent, r.Name, topicDescribe, holder, describeRequest{Takeover: true})
	return d, err == nil && d.Running
}

// askForStream has no effect on a stream that goes on, but it tells the holder that this device lives.
func (r *Replica) askForStream(ctx context.Context, holder string) {
	ctx, cancel := context.WithTimeout(ctx, heartbeat)
	defer cancel()
	v, _ := r.readView()
	// After an error the standby asks again. The status shows a holder that does not answer.
	_, _ = call[struct{}](ctx, r.Agent, r.Name, topicFollow, holder, followRequest{Session: v.session, Copy: v.copy})
}

// showLife keeps the holder waiting for a call that waits for the card. A holder that stops would otherwise
// leave this device without the last version, and the service would run nowhere.
func (r *Replica) showLife(ctx context.Context, holder string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	slow := time.AfterFunc(heartbeat, func() {
		for ; ctx.Err() == nil; clock.Sleep(ctx, heartbeat) {
			r.askForStream(ctx, holder)
		}
	})
	return func() {
		slow.Stop()
		cancel()
	}
}

func (s *standby) maintain(ctx context.Context, v view) error {
	var route error
	if v.hasOtherHolder() && v.received != s.routed { // an idle stream costs a broker little
		s.routed = v.received
		route = s.checkRoute(ctx, v.set.Holder)
	}
	var took time.Duration
	err := s.withStorePreemptible(ctx, func(ctx context.Context, st *store.Store) error {
		if route != nil {
			s.receiver.End()
		}
		began := time.Now()
		err := st.Maintain(ctx)
		took = time.Since(began)
		if err != nil {
			return err
		}
		unwatchable := capture.Probe(st.Extent().Dirs)
		setAside := st.SetAside()
		s.update(func(v *view) {
			v.unwatchable = unwatchable
			v.setAside = setAside
		})
		return st.States().Maintain(ctx)
	})
	s.nextMaintain = time.Now().Add(max(maintainEvery, maintainShare*took))
	return err
}

// settle gives the folders the last version while the program runs nowhere. A person who looks at them then
// finds what the service has left, and the next takeover has less to do.
func (s *standby) settle(ctx context.Context, v view) error {
	s.settled = v.copy.Version
	return s.withStorePreemptible(ctx, func(ctx context.Context, st *store.Store) error {
		if !st.Behind() {
			return nil
		}
		return st.Checkpoint(ctx)
	})
}

// scan prepares for a stream. A device that may have the newest data leaves it alone while the holder may still yield.
func (s *standby) scan(ctx context.Context, v view) error {
	if mayBeNewest := v.copy.ID != "" && (!v.copy.Whole || v.copy.Version == v.copy.Version.Live()); mayBeNewest {
		if _, runs := s.askHolder(ctx, v.set.Holder); !runs {
			return nil // the standby asks again
		}
	}
	id := v.set.ID
	s.scannedAt = time.Now()
	s.scannedID = id
	s.session = rand.Uint64()
	s.askedToken = 0
	return s.withStorePreemptible(ctx, func(ctx context.Context, st *store.Store) error {
		began := time.Now()
		defer func() { s.scanTook = time.Since(began) }()
		return st.Scan(ctx, id)
	})
}

// scrub goes on with the packing and the search for damage, in half of the time at most.
func (s *standby) scrub(ctx context.Context, v view) error {
	if !v.scrubbing || time.Now().Before(s.nextScrub) || s.serving.Load() {
		return nil
	}
	return s.withStorePreemptible(ctx, func(ctx context.Context, st *store.Store) error {
		began := time.Now()
		defer func() { s.nextScrub = time.Now().Add(time.Since(began)) }()
		if st.Packing() {
			return st.Pack(ctx)
		}
		return st.Scrub(ctx)
	})
}

// checkRoute keeps gigabytes away from a broker that may charge for them.
func (r *Replica) checkRoute(ctx context.Context, holder string) error {
	if !r.OverMQTT() && r.overBroker(ctx, holder) {
		return errMQTT
	}
	return nil
}

func (r *Replica) overBroker(ctx context.Context, holder string) bool {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	members, _ := r.Agent.Members(ctx) // without the agent no stream arrives
	return slices.ContainsFunc(members.Members, func(m api.Member) bool { return m.ID == holder && m.Transport == "mqtt" })
}

// accept admits only the stream of the present holder.
func (r *Replica) accept(ctx context.Context, from string, o stream.Offer) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	set, err := r.Agent.Data(ctx, r.Name, "")
	if err != nil {
		return err
	}
	if set.Holder != from || set.Token != o.Run.Token || set.ID != o.ID {
		return errNotHolder
	}
	if v, _ := r.readView(); v.hasOwnData() {
		return errChoice
	}
	if err = r.checkRoute(ctx, from); o.Shape != r.Layout.Shape() {
		err = errors.New(r.Layout.Difference(o.Shape))
	}
	if err == nil && r.Outdated != nil {
		err = r.Outdated(ctx)
	}
	err = cmp.Or(r.Layout.CheckApart(from), err)
	r.noteStuck(err)
	return err
}

func (r *Replica) serveStream(ctx context.Context, from string, message []byte) (answer []byte, err error) {
	defer bulk.Put(message)
	r.serving.Store(true)
	defer r.serving.Store(false)
	defer r.showLife(ctx, from)()
	var advanced bool
	failure := r.withStorePreemptible(ctx, func(ctx context.Context, s *store.Store) error {
		before := s.Copy()
		answer, err = r.receiver.Serve(ctx, from, message)
		advanced = s.Copy() != before
		if _, ofStore := errors.AsType[stream.StoreError](err); ofStore {
			return err
		}
		return nil
	})
	if r.noteStuck(failure); failure != nil {
		return nil, failure
	}
	if err == nil {
		r.update(func(v *view) {
			v.heard = time.Now()
			v.streamed = v.heard
			v.received += int64(len(message) / idleBytes)
			if advanced {
				v.stuck = nil
			}
		})
	}
	return answer, err
}

// lingerPoll is the pause between two questions to a holder whether it stops.
const lingerPoll = 100 * time.Millisecond

// Linger is called before Close. If the holder stops too, as when the whole house shuts down, it keeps this
// device in the stream until the holder has handed over, or until ctx ends. Otherwise only the holder would have
// the last version. grace is the time that the holder gets to begin its stop.
func (r *Replica) Linger(ctx context.Context, grace time.Duration) {
	r.update(func(v *view) { v.closing = true })
	for began := time.Now(); ctx.Err() == nil; clock.Sleep(ctx, lingerPoll) {
		v, _ := r.readView()
		if !v.hasOtherHolder() || !slices.Contains(v.set.Current, v.set.Device) {
			return
		}
		if holder, _ := r.askHolder(ctx, v.set.Holder); !holder.Stopping && time.Since(began) >= grace {
			return
		}
	}
}
