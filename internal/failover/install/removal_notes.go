package install

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/control"
	"github.com/edgeraft/edgeraft/internal/service"
)

// copiesTimeout limits the question for the copies, which a cluster without a quorum never answers.
const copiesTimeout = 4 * time.Second

// dataCopies returns nil for a service without data, and if the cluster does not answer.
func (d *Device) dataCopies(ctx context.Context, spec service.Spec) *control.DataCopies {
	if len(spec.Data) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, copiesTimeout)
	defer cancel()
	status, err := d.Agent.Status(ctx)
	if err != nil {
		return nil
	}
	k, err := d.DataCopies(ctx, status, spec.Name, status.Node.ID)
	if err != nil {
		return nil
	}
	return &k
}

// removalNotes returns what a person must know after the removal of a service. k is nil if the copies are unknown.
func removalNotes(spec service.Spec, k *control.DataCopies) []string {
	name := spec.Name
	if len(spec.Data) == 0 {
		lines := []string{name + " is stopped on this device."}
		if spec.Compose != "" {
			lines = append(lines, "If no other device runs it: "+startHint(spec))
		}
		return lines
	}
	lines := []string{name + " is stopped on this device, and its data is no longer copied here."}
	switch {
	case k == nil || (!k.Own && len(k.Current) == 0):
		lines = append(lines, "The cluster does not tell which device has the newest data. It is the one that ran the service last.")
		if spec.Compose != "" {
			lines = append(lines, "If that is this one: "+startHint(spec))
		}
	case k.Holder != "" || (k.Own && len(k.Heirs) > 0):
		newest := k.Holder
		if newest == "" {
			newest = strings.Join(k.Heirs, " or ")
		}
		lines = append(lines, fmt.Sprintf("It goes on with the newest data on %s. To end failover and keep it running, type where it runs: sudo edgeraft service remove %s --keep-running", newest, name))
	case k.Stranded():
		lines = append(lines, "This device has the newest data. To give it to the others, type: sudo edgeraft service add "+name)
	case k.Own:
		lines = append(lines, "This device has the newest data; "+startHint(spec))
	default:
		lines = append(lines, "The newest data is on "+strings.Join(k.Current, ", ")+", and not on this device.")
	}
	return lines
}

// startHint names the commands that start a service without edgeraft.
func startHint(spec service.Spec) string {
	var commands []string
	if len(spec.Units) > 0 {
		commands = append(commands, "sudo systemctl start "+strings.Join(spec.Units, " "))
	}
	if spec.Compose != "" {
		commands = append(commands, compose.CommandLine(spec, "up -d"))
	}
	return "to run it here, type: " + strings.Join(commands, " && ")
}

func (d *Device) sayHistoryStays(spec service.Spec) {
	dir, err := filepath.EvalSymlinks(failover.DataStateDir(spec.Name))
	if entries, _ := os.ReadDir(dir); err == nil && len(entries) > 0 {
		d.Say("Its saved states stay in %s. Delete that folder when you no longer need them.", dir)
	}
}
