package replica

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/data/replica/store"
)

// DeviceCopy is the copy of one device, as people see it.
type DeviceCopy struct {
	Device     string `json:"device"`
	DeviceName string `json:"device_name"`
	Current    bool   `json:"current"`
	Error      string `json:"error,omitempty"` // why there is no Description
	Description
}

// Copies asks all devices that have the program or its current data. They are ordered by name.
func Copies(ctx context.Context, agent Agent, name string) (all []DeviceCopy, err error) {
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
	members := slices.DeleteFunc(status.Members, func(m api.Member) bool { return !slices.Contains(devices, m.ID) })
	if len(members) == 0 || (set.ID == "" && set.Holder != "") {
		return nil, fmt.Errorf("no device has %s with --data; see: edgeraft service status", name)
	}
	slices.SortFunc(members, func(a, b api.Member) int { return strings.Compare(a.Name, b.Name) })
	all = make([]DeviceCopy, len(members))
	var calls sync.WaitGroup
	for i, m := range members {
		c := &all[i]
		*c = DeviceCopy{Device: m.ID, DeviceName: m.Name, Current: !set.Recovered && slices.Contains(set.Current, m.ID)}
		if m.State != api.MemberAlive {
			c.Error = "no word from the device"
			continue
		}
		calls.Go(func() {
			var err error
			if c.Description, err = Describe(ctx, agent, name, m.ID); err != nil {
				c.Error = err.Error()
			}
		})
	}
	calls.Wait()
	return all, nil
}

// PointAt returns the newest restore point that is not after a time, to the second.
func PointAt(copies []DeviceCopy, at time.Time) (on DeviceCopy, point store.Point, ok bool) {
	for _, c := range copies {
		for _, p := range c.Points {
			if !p.Time.Truncate(time.Second).After(at) && p.Time.After(point.Time) {
				on = c
				point = p
			}
		}
	}
	return on, point, on.Device != ""
}
