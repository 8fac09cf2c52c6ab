package service

import (
	"path/filepath"
	"strings"
)

// The folders of supervised services. Only root may write to them, so none lies below a folder of the agent.
const (
	AcceptedDir = "/etc/edgeraft/services"
	RuntimeDir  = "/run/edgeraft-services"
	UnitDir     = "/etc/systemd/system"
)

// TopicLogs is the relayed call for the log of a service. Its request is the number of lines.
const TopicLogs = "logs"

// TopicTestPassed is the relayed call that tells a supervisor that `service test` has passed on its device.
const TopicTestPassed = "test-passed"

// TopicForcePin is the relayed call that runs a service without a quorum on the calling device. Unless its request
// is ForcePinConfirmed, it only tells whether that is possible.
const (
	TopicForcePin     = "force-pin"
	ForcePinConfirmed = "the others are off"
)

const supervisorPrefix = "edgeraft-service@"

// SupervisorUnit returns the unit that supervises a service.
func SupervisorUnit(name string) string { return supervisorPrefix + name + ".service" }

// Slice returns the slice that holds all processes of a service. A hyphen would nest it into the slice
// of another service, and "@" would make it an instance.
func Slice(name string) string {
	return "edgeraft-" + strings.NewReplacer("-", `\x2d`, "@", `\x40`).Replace(name) + ".slice"
}

// GateDropIn returns the path of the drop-in that gates a unit. Its name sorts last, so that it
// overrides other drop-ins.
func GateDropIn(unit string) string {
	return filepath.Join(UnitDir, unit+".d", "zz-edgeraft-service.conf")
}

// JobDropIn returns the path of the drop-in that keeps a job on the holder of a service. A job may require several.
func JobDropIn(unit, name string) string {
	return filepath.Join(UnitDir, unit+".d", "zz-edgeraft-requires-"+name+".conf")
}

// WrapperDropIn returns the path of the drop-in with which an earlier release runs a unit under
// `edgeraft lock`.
func WrapperDropIn(unit string) string {
	return filepath.Join(UnitDir, unit+".d", "zz-edgeraft-lock.conf")
}

// Root is the folder below which the files of services lie. It is "" on a device.
type Root string

// Path returns the place of one of the paths of this package.
func (r Root) Path(path string) string { return string(r) + path }
