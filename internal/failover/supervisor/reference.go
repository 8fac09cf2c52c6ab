package supervisor

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	referenceFormat = 1
	// askTimeout limits each question of a standby. Its inspections wait for the answer.
	askTimeout = 2 * time.Second
	// storeEvery spares the card if a program keeps changing a file that counts as its configuration.
	storeEvery = time.Hour
	// soundAfter is the time for which a service must run before its profile replaces an earlier one.
	// provenAfter is that time on a device that differs from the holder before it.
	soundAfter  = 5 * time.Second
	provenAfter = 20 * time.Second
)

var errTooLarge = errors.New("it has too many configuration files, so its standbys cannot compare them")

// profileAgent is the part of the agent through which supervisors compare their profiles.
type profileAgent interface {
	Data(ctx context.Context, name, after string) (api.DataSet, error)
	Members(ctx context.Context) (api.Members, error)
	CallProgram(ctx context.Context, name, topic, to string, request []byte) ([]byte, error)
}

type profileAnswer struct {
	Definition string `json:"definition"`
	Holds      bool   `json:"holds,omitempty"`
	// Untried is true while the service has not run well with this profile. It is better than none.
	Untried bool             `json:"untried,omitempty"`
	Profile *profile.Profile `json:"profile,omitempty"` // absent if it is the known one
}

// storedReference is the profile of the last device on which the service has run well. It outlasts a
// reboot, because it counts most when that device is dead.
type storedReference struct {
	Format     int            `json:"format"`
	Key        []byte         `json:"key"`
	Definition string         `json:"definition"`
	Device     string         `json:"device"`
	Holder     profile.Holder `json:"holder"`
	// Former is the name of this device if it was the model before, and has changes that the holder lacks.
	Former string `json:"former,omitempty"`
}

// reference keeps the profile with which this device compares itself. A device without one is the model
// for the others. Only serve may be called beside the inspector's goroutine.
type reference struct {
	agent      profileAgent
	name, path string
	definition string // profiles of other definitions are not comparable
	follows    []string
	hasData    bool
	crossings  *crossings

	key    []byte
	theirs *storedReference // or nil
	holder string           // ID of the holder, if it has answered the last question
	self   string           // ID of this device
	ran    bool             // the service has run here since this device became the model
	// returns says that the service is to come back to this device after a reboot, and standsIn that it is to go to another one.
	returns, standsIn bool
	// arrivedWith is the profile with which the service has come up while this device stands in, or nil.
	arrivedWith *profile.Profile
	stored      struct {
		at       time.Time
		revision string // of the profile in the file
		summary  string // of the differences at that time
	}
	runsSince time.Time
	model     atomic.Pointer[profileAnswer] // nil while this device is no model
	tooLarge  atomic.Bool                   // the last profile that was asked for did not fit into an answer
}

// openReference goes on without a file that it cannot read, which the holder's next answer replaces.
func openReference(agent profileAgent, spec service.Spec, path, provenPath string) *reference {
	r := &reference{
		agent: agent, name: spec.Name, path: path, key: []byte(rand.Text()), follows: spec.Data,
		definition: definitionOf(spec), hasData: len(spec.Data) > 0, crossings: loadCrossings(provenPath),
	}
	var stored storedReference
	err := smallfile.ReadJSON(path, 2*api.MaxRelayBytes, &stored)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logf("the holder's profile is fetched again: read %s: %v", path, err)
	}
	if err == nil && stored.Format == referenceFormat && stored.Definition == r.definition {
		r.theirs = &stored
		r.key = stored.Key
		r.stored.revision = stored.Holder.Profile.Revision()
	}
	return r
}

// recall tells a new supervisor of the last hold, which is nil if the service was elsewhere.
func (r *reference) recall(last *lastHold) {
	wasHome := last != nil && !failover.StandsIn(last.Spec, last.Lock.Owner)
	r.ran = wasHome && r.theirs == nil
}

// changesOfStandIn returns the settings that a person has changed here, while this device stands in for another one.
func (r *reference) changesOfStandIn(own profile.Profile) profile.Differences {
	if r.arrivedWith == nil {
		return nil
	}
	return profile.Holder{Profile: *r.arrivedWith}.Compare(own, r.follows)
}

// follow takes the way home from an order.
func (r *reference) follow(order *api.ServiceOrder) {
	if order != nil && order.Spec != nil {
		r.returns = failover.Returns(*order.Spec, order.Device)
		r.standsIn = failover.StandsIn(*order.Spec, order.Device)
	}
}

func definitionOf(spec service.Spec) string {
	return strings.Join(spec.Units, " ") + "/" + spec.ComposeSum
}

// redefine follows the adoption of other Compose files, after which the earlier profile of this device is no model.
func (r *reference) redefine(spec service.Spec) {
	if definition := definitionOf(spec); definition != r.definition {
		r.definition = definition
		r.model.Store(nil)
		r.runsSince = time.Time{}
	}
}

// compare returns the differences of this device from the reference.
func (r *reference) compare(own profile.Profile) profile.Differences {
	if r.theirs == nil {
		return nil
	}
	found := r.theirs.Holder.Compare(own.Keyed(r.key), r.follows)
	if r.hasData {
		found = append(found, r.theirs.Holder.CompareArchitectures(own, r.crossings.proven)...)
	}
	return found
}

// fetch asks the holder for its profile, or the last holder if there is none. It reports whether the
// reference has changed. Without an answer the old one stands.
func (r *reference) fetch(ctx context.Context) (changed bool) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if r.holder == "" {
		set, err := r.agent.Data(ctx, r.name, "")
		if err != nil || set.Holder == set.Device {
			return false
		}
		r.holder = set.Holder
		r.self = set.Device
	}
	device := r.holder
	request := profile.Request{Key: r.key}
	if r.theirs != nil {
		if device = cmp.Or(device, r.theirs.Device); device == r.theirs.Device {
			request.Known = r.theirs.Holder.Profile.Revision()
		}
	}
	answer, err := r.ask(ctx, device, request)
	if !answer.Holds {
		r.holder = ""
	}
	if err != nil {
		return false
	}
	lessProven := answer.Untried && r.theirs != nil
	if answer.Profile == nil || answer.Definition != r.definition || lessProven {
		return false
	}
	holder := profile.Holder{Name: r.nameOf(ctx, device), Profile: *answer.Profile}
	next := &storedReference{Format: referenceFormat, Key: r.key, Definition: r.definition, Device: device, Holder: holder}
	if r.theirs != nil {
		next.Former = r.theirs.Former
	} else if r.ran {
		next.Former = r.nameOf(ctx, r.self)
	}
	r.theirs = next
	return true
}

// isAhead reports whether a difference from the reference is a setting with which this device has last run the
// service, or a later one. The device does not go last for that.
func (r *reference) isAhead(d profile.Difference) bool {
	switch setting := d.Weight == profile.Unequal && !d.Program; {
	case r.theirs == nil || !setting:
		return false
	case r.returns: // a change on the holder would have ended the way home
		return true
	}
	return d.Change && r.theirs.Former != ""
}

// leftBehind warns if the service has left this device without a change that a person has made here. differences
// are those from the reference.
func (r *reference) leftBehind(differences profile.Differences) []api.ServiceWarning {
	if r.theirs == nil || r.theirs.Former == "" {
		return nil
	}
	i := slices.IndexFunc(differences, func(d profile.Difference) bool { return d.Change })
	if i < 0 {
		r.theirs.Former = "" // later changes are those of a standby
		r.stored.revision = ""
		return nil
	}
	return []api.ServiceWarning{{
		Cause: api.CauseChangeUnused, Subject: differences[i].Subject,
		Text: fmt.Sprintf("%s runs it without this device's change of %s; when that is correct, move it back", r.theirs.Holder.Name, differences[i].Subject),
		Next: format.Command("sudo edgeraft service move %s %s", r.name, r.theirs.Former),
	}}
}

func (r *reference) ask(ctx context.Context, device string, request profile.Request) (answer profileAnswer, err error) {
	if device == "" {
		return answer, errors.New("no device has run the service")
	}
	text, _ := json.Marshal(request) // texts always encode
	if text, err = r.agent.CallProgram(ctx, r.name, profile.Topic, device, text); err == nil {
		err = json.Unmarshal(text, &answer)
	}
	return answer, err
}

func (r *reference) nameOf(ctx context.Context, device string) string {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	members, _ := r.agent.Members(ctx) // the name is only a label
	for _, m := range members.Members {
		if m.ID == device {
			return m.Name
		}
	}
	return device // commands take the ID, too
}

// store writes a changed reference at once if it changes the result of the comparison.
func (r *reference) store(now time.Time, own profile.Profile) error {
	if r.theirs == nil {
		return nil
	}
	revision := r.theirs.Holder.Profile.Revision()
	summary := fmt.Sprint(r.compare(own))
	if revision == r.stored.revision || (summary == r.stored.summary && now.Sub(r.stored.at) < storeEvery) {
		return nil
	}
	if err := smallfile.ReplaceJSON(r.path, r.theirs); err != nil {
		return fmt.Errorf("store the holder's profile: %w", err)
	}
	r.stored.at = now
	r.stored.revision = revision
	r.stored.summary = summary
	return nil
}

// note follows the state of the service on this device, which becomes the model once the service runs well
// here. Until then a failure still names the difference from the device before.
func (r *reference) note(now time.Time, own profile.Profile, state string, equal bool) error {
	if state != api.ServiceRunning || r.runsSince.IsZero() {
		r.runsSince = now
	}
	ran := now.Sub(r.runsSince)
	if state != api.ServiceRunning {
		r.runsSince = time.Time{}
	}
	if passed := r.crossings.passed.Swap(false); r.theirs != nil && r.hasData && (passed || ran >= provenAfter) {
		if err := r.crossings.prove(r.theirs.Holder.Crossings(own)); err != nil {
			return err
		}
	}
	if r.theirs != nil && (ran >= provenAfter || (equal && ran >= soundAfter)) {
		if err := os.Remove(r.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("forget the last holder's profile: %w", err)
		}
		r.theirs = nil
		r.stored.revision = ""
		r.stored.at = time.Time{}
	}
	switch {
	case r.theirs != nil:
		r.ran = false
	case state == api.ServiceRunning: // what a stand-in has had all along is no change
		r.ran = !r.standsIn
	}
	switch {
	case !r.standsIn || isIdle(state):
		r.arrivedWith = nil
	case r.arrivedWith == nil && ran >= soundAfter:
		r.arrivedWith = &own
	}
	r.offer(own, state, ran >= soundAfter)
	if r.theirs == nil && r.tooLarge.Load() {
		return errTooLarge
	}
	return r.store(now, own)
}

func isIdle(state string) bool { return state == api.ProgramStandby || state == api.ProgramNotReady }

// offer sets the profile that serve hands out. A change with which the service does not come up is no model.
func (r *reference) offer(own profile.Profile, state string, sound bool) {
	if r.theirs != nil {
		r.model.Store(nil)
		return
	}
	next := profileAnswer{Definition: r.definition, Holds: !isIdle(state) && state != api.ServiceFailing, Profile: &own}
	// The last holder of a stopped service stays the model, so that a change on all devices is no difference.
	if !sound && state != api.ProgramStandby {
		next.Untried = true
		if last := r.model.Load(); last != nil && !last.Untried {
			next.Profile = last.Profile
			next.Untried = false
		}
	}
	r.model.Store(&next)
}

// settled reports whether a holder is the model, or a standby has one.
func (r *reference) settled(holds bool) bool {
	if model := r.model.Load(); holds {
		return model != nil && !model.Untried
	}
	return r.theirs != nil
}

// serve answers profile.Topic.
func (r *reference) serve(_ context.Context, _ string, text []byte) ([]byte, error) {
	var request profile.Request
	if err := json.Unmarshal(text, &request); err != nil || len(request.Key) == 0 {
		return nil, errors.New("the request has no key")
	}
	model := r.model.Load()
	if model == nil {
		return nil, errors.New("the service has not run well on this device yet")
	}
	answer := *model
	answer.Profile = new(model.Profile.Keyed(request.Key))
	if answer.Profile.Revision() == request.Known {
		answer.Profile = nil
	}
	text, err := json.Marshal(answer)
	tooLarge := len(text) > api.MaxRelayBytes
	r.tooLarge.Store(tooLarge)
	if tooLarge {
		return nil, errTooLarge
	}
	return text, err
}
