package service

import (
	"context"
	"fmt"
	"os"

	"github.com/edgeraft/edgeraft/internal/service/conffile"
	"github.com/edgeraft/edgeraft/internal/service/profile"
)

// Resource is a part of a service that systemd or Docker runs.
type Resource interface {
	// Start returns when the resource has started, or cannot.
	Start(ctx context.Context) error
	// Stop gives the resource its own time to end. After a success no start of it is under way.
	Stop(ctx context.Context) error
	// Condition is called after Start.
	Condition(ctx context.Context) (Condition, error)
	// Watch calls changed whenever the Condition may have changed, until ctx ends.
	Watch(ctx context.Context, changed func())
	// Inspect describes the resource as it is installed. The error is a reason why a Start would fail or
	// be unsafe; the Inspection then has what is known.
	Inspect(ctx context.Context, files *conffile.Reader) (Inspection, error)
	// Logs returns the last lines of the resource's output.
	Logs(ctx context.Context, lines int) ([]byte, error)
}

// Condition is the state of a Resource that was started.
type Condition struct {
	Phase  Phase
	Detail string
}

// Phase is the kind of a Condition. Of several resources, the one with the highest Phase counts.
type Phase int

// The phases.
const (
	Up       Phase = iota
	Changing       // it starts, restarts or stops
	Halted         // a person or a package has stopped it
	Failed
)

// Survey is the result of a close look at a Resource, for `service add`.
type Survey struct {
	Active  bool
	Folders []string // that probably have its data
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
}
