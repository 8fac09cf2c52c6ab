package failover

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	acceptedFormat   = 1
	acceptedName     = "service.json"
	maxAcceptedBytes = 64 << 10
)

// AcceptedMode is the mode of AcceptedFile.
const AcceptedMode = 0o600

// Accepted is the definition that root on this device has agreed to, with the options of this device.
// The supervisor takes units, paths and commands only from here, never from the cluster.
type Accepted struct {
	Format int          `json:"format"`
	Spec   service.Spec `json:"spec"`
	Agent  string       `json:"agent"` // path of the socket
	// Interface is the network interface of the virtual IP, or "" for the one with its network.
	Interface string `json:"interface,omitempty"`
	// Access is zero without --access.
	Access LocalAccess `json:"access,omitzero"`
	// Follow accepts later definitions without a person.
	Follow bool `json:"follow,omitempty"`
	// AllowFetch lets root on any member get the Compose files and env files of this device.
	AllowFetch bool `json:"allow_fetch,omitempty"`
	// AllowPull lets this device pull the images that the holder runs.
	AllowPull bool `json:"allow_pull,omitempty"`
	// Yields is true if the service did not run here when it was added. It then does not start beside an
	// unprotected copy on another member.
	Yields bool `json:"yields,omitempty"`
}

// AcceptedFile returns the path of the accepted definition of a service.
func AcceptedFile(name string) string { return filepath.Join(AcceptedDir, name, acceptedName) }

// ComposeFile returns the path of the accepted Compose configuration of a service.
func ComposeFile(name string) string { return filepath.Join(AcceptedDir, name, "compose.json") }

// PinFile returns the path of the file that exists while a service is pinned to this device.
func PinFile(name string) string { return filepath.Join(AcceptedDir, name, "pin.json") }

// LastHoldFile returns the path of the record that this device has held the lock last.
func LastHoldFile(name string) string { return filepath.Join(AcceptedDir, name, "last.json") }

// ReferenceFile returns the path of the holder's profile on a standby.
func ReferenceFile(name string) string { return filepath.Join(AcceptedDir, name, "holder.json") }

// ProvenFile returns the path of the changes of architecture after which the service has run well here.
func ProvenFile(name string) string { return filepath.Join(AcceptedDir, name, "architectures.json") }

// LeftDataFile returns the path of the list of places whose data stays on this device.
func LeftDataFile(name string) string { return filepath.Join(AcceptedDir, name, "left.json") }

// AcceptedNames returns the names of this device's services. Every user may call it.
func AcceptedNames() []string { return Root("").AcceptedNames() }

// AcceptedNames returns the names of the services below the root.
func (r Root) AcceptedNames() []string {
	names, _ := filepath.Glob(r.Path(AcceptedFile("*"))) // the pattern is valid
	for i, path := range names {
		names[i] = filepath.Base(strings.TrimSuffix(path, acceptedName))
	}
	return names
}

// LoadAccepted reads an accepted definition. Without one, the error wraps fs.ErrNotExist.
func LoadAccepted(name string) (Accepted, error) { return Root("").LoadAccepted(name) }

// LoadAccepted reads an accepted definition below the root.
func (r Root) LoadAccepted(name string) (Accepted, error) {
	if err := lock.CheckName(name); err != nil {
		return Accepted{}, err
	}
	a, err := ReadAccepted(r.Path(AcceptedFile(name)))
	if err != nil {
		return Accepted{}, fmt.Errorf("read the accepted definition of %s: %w", name, err)
	}
	return a, nil
}

// HideAccepted lets only root read a stored definition, whose check may have a password.
func (r Root) HideAccepted(name string) error {
	path := r.Path(AcceptedFile(name))
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm()&^AcceptedMode == 0 {
		return err
	}
	return os.Chmod(path, AcceptedMode)
}

// ReadAccepted reads and validates a file that Encode wrote.
func ReadAccepted(path string) (Accepted, error) {
	var a Accepted
	if err := smallfile.ReadJSON(path, maxAcceptedBytes, &a); err != nil {
		return a, err
	}
	if a.Format != acceptedFormat {
		return a, fmt.Errorf("it has format %d, and this version of edgeraft reads format %d", a.Format, acceptedFormat)
	}
	return a, service.Validate(a.Spec)
}

// Encode returns the content of the file. It leaves out the desired state, which only the cluster knows.
func (a Accepted) Encode() ([]byte, error) {
	a.Format = acceptedFormat
	a.Spec.Stopped = false
	a.Spec.PinnedTo = ""
	a.Spec.Restarts = 0
	a.Spec.Images = nil
	a.Spec.Packages = nil
	a.Spec.Unfinished = false
	a.Spec.ReturnsTo = nil
	a.Spec.ReservedFor = ""
	a.Spec.Version = 0
	text, err := json.MarshalIndent(a, "", "\t")
	return append(text, '\n'), err
}

// Address returns a virtual IP with the interface of this device, in the form of --ip.
func (a Accepted) Address(address string) string {
	if a.Interface == "" || address == "" {
		return address
	}
	return address + "%" + a.Interface
}
