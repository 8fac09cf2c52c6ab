package failover

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
)

// JobTime is the time within which a part that ends with success counts as a job, unless its settings tell.
const JobTime = 30 * time.Second

// Resource is a part of a service that systemd or Docker runs.
type Resource interface {
	// Stop gives the resource its own time to end. After a success no start of it is under way.
	Stop(ctx context.Context) error
	// Watch calls changed whenever its state may have changed, until ctx ends.
	Watch(ctx context.Context, changed func())
	// Inspect describes the resource as it is installed. The error is a reason why a start would fail or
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
	// Privileged is true if a container may use devices that it does not name.
	Privileged bool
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
	// Unplugged has an error for each part that lacks one of its device files.
	Unplugged []error
	// Unfreezable is the reason why a freeze would not fence the resource, or nil.
	Unfreezable error
}
