package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/monitor/card"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/service/systemd"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

var whyCommand = command{
	name: "why", scope: scopeSetup, json: true,
	summary: "name the most urgent problem, and the command to type next",
	details: "It prints the first finding of `edgeraft status`. If the agent does not answer, it examines the files and the service.\n" +
		"Exit code 1 means that a person is needed.",
	example: "edgeraft why",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		first, answer := inv.diagnose(ctx).first()
		err := inv.show(whyJSONOf(first), func() {
			inv.say("%s", format.Printable(strings.TrimSpace(first.Text+" "+first.Detail)))
			if first.Next != "" {
				inv.say("Next: %s", format.Printable(first.Next))
			}
		})
		if err == nil && answer.NeedsPerson() {
			return errSilentNo
		}
		return err
	}),
}

// diagnosis is the status from the agent. If the agent does not answer, it has findings about the files and
// the service.
type diagnosis struct {
	status  api.Status
	offline *health.Offline // nil if the agent answered
}

// first returns the most important finding. Without findings, everything is fine.
func (j diagnosis) first() (api.Finding, api.Answer) {
	a := j.status.Answer
	if len(j.status.Findings) > 0 && a.Level != api.LevelFine {
		return j.status.Findings[0], a
	}
	return api.Finding{Code: "fine", Level: a.Level, Text: a.Text, Detail: a.Detail}, a
}

// answerTimeout limits the wait for the agent's status, which does not depend on the cluster.
const answerTimeout = 6 * time.Second

// diagnose asks the agent for its status. If the agent does not answer, it checks the files and the service.
func (inv *invocation) diagnose(ctx context.Context) diagnosis {
	c, err := inv.config()
	if err != nil {
		return offline(health.Offline{Reach: health.Absent, Config: err.Error(), ConfigFile: inv.from.Path()})
	}
	ask, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	status, err := call(ask, inv, (*client.Client).Status)
	if err == nil {
		return diagnosis{status: status}
	}
	o := health.Offline{Reach: health.Silent, Socket: c.Socket}
	switch {
	case errors.Is(err, fs.ErrPermission):
		o.Reach = health.Denied
		return offline(o)
	case errors.Is(err, fs.ErrNotExist):
		o.Reach = health.Absent
	case errors.Is(err, syscall.ECONNREFUSED):
		o.Reach = health.Refused
	}
	checkFiles(ctx, c, &o)
	o.ConfigFile = inv.from.Path()
	return offline(o)
}

// offline returns the diagnosis of a device whose agent does not answer.
func offline(o health.Offline) diagnosis {
	j := diagnosis{offline: &o}
	j.status.Findings, j.status.Answer = health.Judge(&health.Facts{Now: time.Now(), Offline: &o})
	return j
}

// checkFiles adds the state of the files and of the service.
func checkFiles(ctx context.Context, c config.Config, l *health.Offline) {
	l.DataDir, l.KeyFile = c.DataDir, c.KeyFile
	checkService(ctx, l) // before ActAsOwner, because only root may read the journal
	if err := agent.ActAsOwner(c.DataDir, ""); err != nil {
		l.StorageText = err.Error()
		return
	}
	if info, err := card.Read(card.Sys, c.DataDir); err == nil {
		l.FreeBytes = &info.FreeBytes
	}
	// A program has its socket in its data directory.
	if text, err := smallfile.Read(filepath.Join(filepath.Dir(c.Socket), agent.StoppedName), 4<<10); err == nil {
		l.Stopped = string(text)
	}
	l.Storage, l.StorageText = checkStorage(ctx, c)
	if f, err := os.Open(c.KeyFile); err == nil { // otherwise the file is absent, or this user may not read it
		f.Close()
		if _, err := seal.ReadKeyFile(c.KeyFile); err != nil {
			l.Key, l.KeyOpen = err.Error(), errors.Is(err, fs.ErrPermission)
		}
	}
}

func checkStorage(ctx context.Context, c config.Config) (health.Storage, string) {
	if _, err := os.Stat(filepath.Join(c.DataDir, agent.CopiedName)); err == nil {
		return health.StorageCopied, ""
	}
	in, err := boltlog.Inspect(ctx, c.DataDir)
	switch {
	case err == nil && in.Identity.Cluster != c.Cluster && !boltlog.Blank(in.Stored):
		return health.StorageOther, "it belongs to the cluster " + in.Identity.Cluster
	case err == nil:
		return health.StorageSound, ""
	case errors.Is(err, boltlog.ErrLostDatabase):
		return health.StorageLost, err.Error()
	case errors.Is(err, boltlog.ErrDamaged):
		return health.StorageDamaged, err.Error()
	case errors.Is(err, boltlog.ErrVersion):
		return health.StorageNewer, err.Error()
	case errors.Is(err, boltlog.ErrOtherDevice), errors.Is(err, boltlog.ErrOtherCluster):
		return health.StorageOther, err.Error()
	case errors.Is(err, fs.ErrNotExist):
		return health.StorageFresh, ""
	}
	return health.StorageUnknown, err.Error()
}

// checkService adds the state of the service, if systemd runs and has the service.
func checkService(ctx context.Context, l *health.Offline) {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	// After an error the properties are empty.
	is, _ := systemd.Show(ctx, "edgeraft.service", "LoadState", "ActiveState", "SubState", "NRestarts", "InvocationID", "Result", "Requires")
	switch is["LoadState"] {
	case "masked":
		l.Service = "masked"
		return
	case "loaded":
	default:
		return
	}
	l.Service, l.NoMemory = is["ActiveState"], is["Result"] == "oom-kill"
	if is["SubState"] == "start" && is["NRestarts"] == "0" {
		l.Service = "starting"
	}
	for required := range strings.FieldsSeq(is["Requires"]) {
		if !strings.HasSuffix(required, ".mount") {
			continue
		}
		mount, _ := systemd.Show(ctx, required, "ActiveState", "Where")
		if state := mount["ActiveState"]; state == "failed" || state == "inactive" {
			l.Unmounted = mount["Where"]
		}
	}
	if is["InvocationID"] == "" {
		return // it has not run
	}
	// The last error of the agent, without the lines of systemd. It is empty if this user may not read the
	// journal.
	out, _ := exec.CommandContext(ctx, "journalctl", "_SYSTEMD_INVOCATION_ID="+is["InvocationID"], "--priority=err", "--lines=1", "--output=cat", "--quiet").Output()
	l.LastError = strings.TrimSpace(string(out))
}
