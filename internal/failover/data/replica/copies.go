package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/intake"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// describeFormat is only sent. Release 0.7 refuses to export or import on a device without it.
const describeFormat = 2

var errTooOld = errors.New("its supervisor or `edgeraft lock` is too old for this command; upgrade the device, and restart that")

// Description tells of the copy on one device.
type Description struct {
	takeover.Copy
	Format int `json:"format,omitempty"`
	// Usable is true for a whole copy, and for files that were never replicated.
	Usable  bool `json:"usable"`
	Running bool `json:"running"`
	// AwaitsChoice is true while the device keeps to its own data, which is larger than that of the service.
	AwaitsChoice bool           `json:"awaits_choice,omitempty"`
	Extent       store.Extent   `json:"extent,omitzero"`
	Folders      []string       `json:"folders"`
	Owners       tree.Ownership `json:"owners,omitempty"`
	Points       []store.Point  `json:"points,omitempty"`
	// Chosen is when a restore, an import or `data use` on this device made its data. It is only shown to people.
	Chosen time.Time `json:"chosen,omitzero"`
	// Started tells one process of that device from the next.
	Started time.Time `json:"started,omitzero"`
	// Surveys and Verifies are always sent, because release 0.7 calls topicSurvey and topicVerify only if they are true.
	Surveys  bool `json:"surveys,omitempty"`
	Verifies bool `json:"verifies,omitempty"`
	// Trash is the size of the removed files that its restore points keep.
	Trash int64 `json:"trash,omitempty"`

	// Tag ends the IDs of the points, or is nil.
	Tag *uint64 `json:"tag,omitempty"`
	// Broken says why the device can tell of nothing but its points.
	Broken string `json:"broken,omitempty"`

	// These fields only answer the question of a takeover.
	Fitness  takeover.Fitness `json:"fitness,omitempty"`
	Opening  bool             `json:"opening,omitempty"`  // the device has not read its state yet
	Waiting  bool             `json:"waiting,omitempty"`  // it leaves the lock to another device
	Stopping bool             `json:"stopping,omitempty"` // the program is being stopped there
	Roomy    bool             `json:"roomy,omitempty"`    // its disk has room for the program
	Full     bool             `json:"full,omitempty"`     // it cannot open its copy for lack of room
	Looking  bool             `json:"looking,omitempty"`  // it still compares its folders, so the question should be repeated
	Witness  bool             `json:"witness,omitempty"`  // as in takeover.Peer
}

type describeRequest struct {
	Points bool `json:"points,omitempty"`
	// Broken asks for the points also of a device whose store cannot be opened.
	Broken bool `json:"broken,omitempty"`
	// Takeover asks for an answer also from a device whose store is not open.
	Takeover bool `json:"takeover,omitempty"`
	// Room asks for a look at the disk, which may hang.
	Room bool `json:"room,omitempty"`
	// Token is that of a new holder, which needs a look at the folders from after it has got the lock.
	Token uint64 `json:"token,omitempty"`
}

// Describe asks a device for its copy and its saved states. Those may come with an error about the copy.
func Describe(ctx context.Context, agent Agent, name, device string) (Description, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	d, err := call[Description](ctx, agent, name, topicDescribe, device, describeRequest{Points: true, Broken: true})
	// Every command begins here. A device without Verifies lacks some of their calls, for which they would wait for ever.
	if err == nil && !d.Verifies {
		return Description{}, errTooOld
	}
	return d, cmp.Or(err, outcome{Refusal: d.Broken}.err())
}

func usable(c takeover.Copy, filled bool) bool { return c.Whole || (c.ID == "" && filled) }

func (r *Replica) describe(ctx context.Context, _ string, q describeRequest) (Description, error) {
	v, _ := r.readView()
	var looking bool
	if q.Token != 0 {
		v, looking = r.awaitLook(ctx, q.Token)
	}
	d := Description{
		Copy: v.copy, Format: describeFormat, Usable: usable(v.copy, v.filled), Running: v.tenure != nil, AwaitsChoice: v.awaitsChoice(),
		Extent: v.extent, Folders: r.Layout.Dirs, Owners: r.Layout.Owners, Started: r.created, Surveys: true, Verifies: true,
	}
	if t := v.tenure; t != nil {
		t.locked(func() { d.Extent = t.extent })
	}
	if intent, ok := v.intent(v.copy.ID); ok {
		d.Chosen = intent.At
	}
	if q.Points {
		d.Points = v.points
		d.Trash = v.trashed
		d.Tag = v.notes.Tag
	}
	if q.Takeover {
		d.Fitness = r.fitness(v)
		d.Opening = v.opening()
		d.Looking = looking
		d.Witness = v.knowsHolder()
		d.Full = store.IsFull(v.broken)
		d.Roomy = q.Room && r.Space() == store.Roomy
		d.Waiting = v.yielding.goesOn(v.set, time.Now())
		d.Stopping = r.Program.Standing().Stopping
		return d, nil
	}
	if !q.Broken || v.broken == nil || v.opening() {
		return d, v.broken
	}
	d = Description{Format: describeFormat, Folders: d.Folders, Broken: v.broken.Error(), Verifies: true}
	_ = r.withSavedStates(ctx, func(_ context.Context, s store.Saved) error { // Broken has the error
		d.Points = s.States().List()
		d.Tag = s.Notes().Tag
		return nil
	})
	return d, nil
}

func (r *Replica) survey(ctx context.Context, _ string, _ struct{}) (intake.Survey, error) {
	return intake.TakeSurvey(ctx, r.Layout, r.Dir, r.Reserved())
}

// DeviceCopy is the copy of one device, as people see it.
type DeviceCopy struct {
	Device     string `json:"device"`
	DeviceName string `json:"device_name"`
	Current    bool   `json:"current"`
	Error      string `json:"error,omitempty"` // why there is no Description
	Description

	tag uint64
}

// Silent reports whether the device has told nothing. One whose copy is broken still tells of its saved states.
func (c DeviceCopy) Silent() bool { return c.Error != "" && c.Broken == "" }

// Copies asks all devices that have the program or its current data. They are ordered by name.
func Copies(ctx context.Context, agent Agent, name string) ([]DeviceCopy, error) {
	all, err := devicesOf(ctx, agent, name)
	var calls sync.WaitGroup
	for i := range all {
		if c := &all[i]; c.Error == "" {
			calls.Go(func() {
				var err error
				if c.Description, err = Describe(ctx, agent, name, c.Device); err != nil {
					c.Error = err.Error()
				}
			})
		}
	}
	calls.Wait()
	return all, err
}

// OwnCopy is Copies for this device alone. It needs no quorum, and so cannot tell whether the copy is current.
func OwnCopy(ctx context.Context, agent Agent, name string) (DeviceCopy, error) {
	status, err := agent.Status(ctx)
	if err != nil {
		return DeviceCopy{}, err
	}
	c := DeviceCopy{Device: status.Node.ID, DeviceName: status.Node.Name, tag: tagsOf(status.Members)[status.Node.ID]}
	c.Description, err = Describe(ctx, agent, name, c.Device)
	if c.Error = c.Broken; c.Error != "" {
		return c, nil
	}
	return c, err
}

// devicesOf is Copies without the descriptions.
func devicesOf(ctx context.Context, agent Agent, name string) (all []DeviceCopy, err error) {
	set, err := agent.Data(ctx, name, "")
	if err != nil {
		return nil, err
	}
	status, err := agent.Status(ctx)
	if err != nil {
		return nil, err
	}
	devices := append([]string{set.Holder}, set.Current...)
	for _, s := range status.Services {
		for _, b := range s.Standbys {
			if s.Name == name {
				devices = append(devices, b.Device)
			}
		}
	}
	tags := tagsOf(status.Members)
	for _, m := range status.Members {
		c := DeviceCopy{Device: m.ID, DeviceName: m.Name, Current: !set.Recovered && slices.Contains(set.Current, m.ID), tag: tags[m.ID]}
		if m.State != api.MemberAlive {
			c.Error = "no word from the device"
		}
		if slices.Contains(devices, m.ID) {
			all = append(all, c)
		}
	}
	if len(all) == 0 || (set.ID == "" && set.Holder != "") {
		return nil, fmt.Errorf("no device has %s with --data; see: edgeraft service status", name)
	}
	sort.Slice(all, func(i, j int) bool { return all[i].DeviceName < all[j].DeviceName })
	return all, nil
}
