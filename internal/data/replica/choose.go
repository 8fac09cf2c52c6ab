package replica

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/data/replica/takeover"
)

// chooseTimeout limits the attempts to commit a choice while the holder changes the set too.
const chooseTimeout = 20 * time.Second

// Description tells of the copy on one device.
type Description struct {
	takeover.Copy
	// Usable is true for a whole copy, and for files that were never replicated.
	Usable  bool          `json:"usable"`
	Running bool          `json:"running"`
	Folders []string      `json:"folders"`
	Points  []store.Point `json:"points,omitempty"` // oldest first
	Kept    string        `json:"kept,omitempty"`   // the directory of kept files, if there are any
}

type question struct {
	Points bool `json:"points,omitempty"`
}

// Describe asks a device for its copy and its restore points.
func Describe(ctx context.Context, agent Agent, name, device string) (Description, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return call[Description](ctx, agent, name, topicDescribe, device, question{Points: true})
}

func usable(c takeover.Copy, filled bool) bool { return c.Whole || (c.ID == "" && filled) }

func (r *Replica) describe(_ context.Context, _ string, q question) (Description, error) {
	v, _ := r.look()
	d := Description{Copy: v.copy, Usable: usable(v.copy, v.filled), Running: v.tenure != nil, Folders: r.Layout.Dirs}
	if q.Points {
		d.Points = slices.DeleteFunc(append(r.Points(), v.nextPoint), func(p store.Point) bool { return p.Time.IsZero() })
		if dir, sets := r.Kept(); sets > 0 {
			d.Kept = dir
		}
	}
	return d, v.broken
}

// Choice is a person's decision that the program is to run on the copy of one device.
type Choice struct {
	Point uint64 `json:"point,omitempty"` // the restore point to go back to first, or 0
	Force bool   `json:"force,omitempty"` // the copy need not be usable
}

// choosing may be repeated, and has no effect after a later choice.
type choosing struct {
	Choice
	OldID string `json:"old_id"`
	NewID string `json:"new_id"`
}

type chosen struct {
	Refusal string `json:"refusal,omitempty"`
}

// Choose makes a device the only current one. A program that runs elsewhere stops, and its device keeps
// the files that only it has.
func Choose(ctx context.Context, agent Agent, name, device string, c Choice) error {
	set, err := agent.Data(ctx, name, "")
	if err != nil {
		return err
	}
	request := choosing{Choice: c, OldID: set.ID, NewID: rand.Text()}
	for {
		answer, err := call[chosen](ctx, agent, name, topicChoose, device, request)
		if answer.Refusal != "" {
			return errors.New(answer.Refusal)
		}
		if client.Code(err) != api.CodeNoAnswer { // a restore may take longer than one call
			return err
		}
		pause(ctx, retryPause, nil)
	}
}

func (r *Replica) choose(ctx context.Context, _ string, c choosing) (chosen, error) {
	if err := r.carryOut(ctx, c); err != nil {
		return chosen{err.Error()}, nil
	}
	return chosen{}, nil
}

var errChosenMeanwhile = errors.New("another copy was chosen meanwhile")

func (r *Replica) carryOut(ctx context.Context, c choosing) error {
	set, err := r.Agent.Data(ctx, r.Name, "")
	switch v, _ := r.look(); {
	case err != nil || set.ID == c.NewID:
		return err
	case set.ID != c.OldID || c.NewID == "":
		return errChosenMeanwhile
	case set.Pinned && set.Holder != set.Device:
		return fmt.Errorf("%s is pinned; first type: sudo edgeraft service unpin %[1]s", r.Name)
	case v.tenure != nil && c.Point == 0:
		change, _ := v.tenure.proposal()
		if change.BeganEmpty = false; change.ID == "" {
			return errors.New("the program is about to stop there; try again")
		}
		return v.tenure.commit(change)
	}
	var refusal error
	err = r.seize(ctx, func(s *store.Store) error {
		if err := s.Checkpoint(ctx); err != nil {
			return err
		}
		if c.Point != 0 && s.Copy().ID != c.NewID {
			if err := s.Restore(ctx, c.Point, c.NewID); err != nil {
				return err
			}
		}
		if !c.Force && !usable(s.Copy(), s.Filled()) {
			refusal = takeover.ErrNoCopy
			return nil
		}
		if err := s.Adopt(c.NewID); err != nil {
			return err
		}
		refusal = r.commitChoice(ctx, c)
		return nil
	})
	return cmp.Or(err, refusal)
}

func (r *Replica) commitChoice(ctx context.Context, c choosing) error {
	ctx, cancel := context.WithTimeout(ctx, chooseTimeout)
	defer cancel()
	for {
		set, err := r.Agent.Data(ctx, r.Name, "")
		switch {
		case err != nil || set.ID == c.NewID:
		case set.ID != c.OldID:
			return errChosenMeanwhile
		default:
			_, err = r.Agent.ChangeData(ctx, r.Name, api.DataChange{Revision: set.Revision, ID: c.NewID, Current: []string{set.Device}})
		}
		if err == nil || ctx.Err() != nil {
			return err
		}
		pause(ctx, retryPause, nil)
	}
}
