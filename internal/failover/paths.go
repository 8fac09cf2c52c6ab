package failover

import (
	"path/filepath"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
)

// The folders of supervised services. Only root may write to them, so none lies below a folder of the agent.
const (
	AcceptedDir = "/etc/edgeraft/services"
	RuntimeDir  = "/run/edgeraft-services"
)

// Slice returns the slice that holds all processes of a service. A hyphen would nest it into the slice
// of another service, and "@" would make it an instance.
func Slice(name string) string {
	return "edgeraft-" + strings.NewReplacer("-", `\x2d`, "@", `\x40`).Replace(name) + ".slice"
}

// JobDropIn returns the path of the drop-in that keeps a job on the holder of a service. A job may require several.
func JobDropIn(unit, name string) string {
	return filepath.Join(service.UnitDir, unit+".d", "zz-edgeraft-requires-"+name+".conf")
}

// Root is the folder below which the files of services lie. It is "" on a device.
type Root string

// Path returns the place of one of the paths of this package.
func (r Root) Path(path string) string { return string(r) + path }
