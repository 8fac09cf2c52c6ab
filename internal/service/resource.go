package service

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/edgeraft/edgeraft/internal/service/conffile"
	"github.com/edgeraft/edgeraft/internal/service/profile"
)

// Resource is a part of a service that systemd or Docker runs.
type Resource interface {
	// Start returns when the resource has started, or cannot.
	Start(ctx context.Context) error
	// RefusedStart returns when somebody has last tried in vain to start a part that is down, or the zero time.
	RefusedStart(ctx context.Context) time.Time
	// Stop gives the resource its own time to end. After a success no start of it is under way.
	Stop(ctx context.Context) error
	// Conditions returns the state of each of its parts. It is called after Start.
	Conditions(ctx context.Context) ([]Condition, error)
	// Watch calls changed whenever a Condition may have changed, until ctx ends.
	Watch(ctx context.Context, changed func())
	// Inspect describes the resource as it is installed. The error is a reason why a Start would fail or
	// be unsafe; the Inspection then has what is known.
	Inspect(ctx context.Context, files *conffile.Reader) (Inspection, error)
	// Logs returns the last lines of the resource's output.
	Logs(ctx context.Context, lines int) ([]byte, error)
}

// Survey is the result of a close look at a Resource, for `service add`.
type Survey struct {
	Active  bool
	Traces  []Trace  // one for each unit or container
	Devices []string // below /dev
}

// Missing returns an error that names the first of these files that this device lacks.
func Missing(paths []string) error {
	for _, path := range paths {
		if _, err := os.Stat(path); err != nil {
			return fmt.Errorf("%s is missing", path)
		}
	}
	return nil
}

// Inspection is the result of a supervisor's regular look at a Resource.
type Inspection struct {
	Parts []profile.Part
	// Faults has the reasons for which `service add` would refuse the resource. It runs all the same.
	Faults profile.Differences
	// Unfreezable is the reason why a freeze would not fence the resource, or nil.
	Unfreezable error
}
