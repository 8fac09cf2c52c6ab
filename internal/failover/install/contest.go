package install

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// Side is a person's answer when a new standby has more data than the service.
type Side string

// The answers, as the flag --if-more-data takes them.
const (
	Neither     Side = ""
	OwnSide     Side = "own"
	ServiceSide Side = "service"
)

// verdictPoll is the pause between two questions to the devices for their copies.
const verdictPoll = 250 * time.Millisecond

// verdict tells whether a new standby may copy the data of the service over its own.
type verdict int

const (
	joins verdict = iota
	pending
	contested
)

// judge returns the verdict on a device's own data, and the copy that would replace it. measured is the
// extent of its folders after the program has stopped.
//
// The replica decides while the service runs. Otherwise it waits for the next start, when the person may
// be gone, so judge applies the same rule to a current copy.
func judge(copies []replica.DeviceCopy, device string, measured store.Extent, set api.DataSet) (verdict, replica.DeviceCopy) {
	i := slices.IndexFunc(copies, func(c replica.DeviceCopy) bool { return c.Device == device })
	rival := rivalOf(copies, device)
	outweighs := rival.Device != "" && replica.Outweighs(measured, rival.Extent, set.BeganEmpty)
	if i < 0 || copies[i].Error != "" {
		return pending, rival
	}
	switch own := copies[i]; {
	case own.AwaitsChoice:
		return contested, rival
	case own.Current || !foreign(own.ID, set.ID) || !outweighs:
		return joins, rival
	case rival.Running:
		return pending, rival
	}
	return contested, rival
}

// foreign reports whether a copy never belonged to the data of the service. Data that a person has chosen
// replaces every earlier copy, and its ID has more than the lineage.
func foreign(own, current string) bool {
	chosen := tree.Lineage(current) != current
	return own == "" || (tree.Lineage(own) != tree.Lineage(current) && !chosen)
}

// rivalOf returns the copy of the holder, or else a current one. Its Device is "" if none has answered.
func rivalOf(copies []replica.DeviceCopy, device string) (rival replica.DeviceCopy) {
	for _, c := range copies {
		better := c.Running || (c.Current && rival.Device == "")
		if c.Device != device && c.Error == "" && better {
			rival = c
		}
	}
	return rival
}

// settleData asks the person if this device has more data of its own than the service.
func (d *Device) settleData(ctx context.Context, draft *draft) error {
	name := draft.Spec.Name
	if len(draft.definedData().Data) == 0 || len(draft.Spec.Data) == 0 || draft.before.Device == draft.device {
		return nil
	}
	// Only now has a program like Redis written all its data. The walk may fail if a copy has begun, and
	// then there is no question.
	measured, _ := replica.Measure(ctx, failover.DataLayout(draft.Spec))
	v, rival := d.awaitVerdict(ctx, draft, measured)
	if v != contested {
		return nil
	}
	d.Say("This device has more data than %s has now:", name)
	d.Say("  own:      %s, on this device", replica.DescribeExtent(measured, time.Now()))
	if rival.Device == "" {
		d.Say("  service:  unknown, because no device with its current data answers")
	} else {
		d.Say("  service:  %s, on %s", replica.DescribeExtent(rival.Extent, time.Now()), rival.DeviceName)
	}
	d.Say("The data that you do not choose stays as a saved state; see: sudo edgeraft data list %s", name)
	side, err := d.ChooseSide(ctx)
	switch {
	case err != nil:
		return err
	case side == OwnSide:
		return d.ChangeData(ctx, name, func() error { return replica.Choose(ctx, d.Agent, name, draft.device, replica.Choice{}) })
	case side == ServiceSide:
		return replica.Yield(ctx, d.Agent, name, draft.device)
	}
	return fmt.Errorf("no data was changed. %s stays stopped on this device, which is not a standby until you choose:\n"+
		"  to run it on the data of this device:  sudo edgeraft service add %[1]s --if-more-data own\n"+
		"  to keep the data of the service:       sudo edgeraft service add %[1]s --if-more-data service", name)
}

// verdictTime limits the wait for a replica that does not decide, as when the holder cannot be reached. The
// replica never yields by default, and `status` shows a later question.
const verdictTime = 30 * time.Second

func (d *Device) awaitVerdict(ctx context.Context, draft *draft, measured store.Extent) (verdict, replica.DeviceCopy) {
	name := draft.Spec.Name
	ctx, cancel := context.WithTimeout(ctx, verdictTime)
	defer cancel()
	for ctx.Err() == nil {
		set, err := d.Agent.Data(ctx, name, "")
		if err != nil || set.ID == "" {
			break
		}
		if copies, err := replica.Copies(ctx, d.Agent, name); err == nil {
			v, rival := judge(copies, draft.device, measured, set)
			if v == joins && rival.Device == "" && measured.Size > 0 && !slices.Contains(set.Current, draft.device) {
				d.Say("  Note: no device with the current data answers. This device keeps its files until one does. If it has more data than the service, `edgeraft status` then asks you to choose.")
			}
			if v != pending {
				return v, rival
			}
		}
		clock.Sleep(ctx, verdictPoll)
	}
	return pending, replica.DeviceCopy{}
}
