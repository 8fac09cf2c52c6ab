// Package diagnosis finds out what is wrong with a device, for `edgeraft why` and `edgeraft doctor`. It asks
// the agent for its status. If the agent does not answer, it collects facts about the agent's files and its
// systemd unit, and package health judges them.
package diagnosis

import (
	"context"
	"errors"
	"io/fs"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
)

// answerTimeout limits the wait for the agent's status, which does not depend on the cluster.
const answerTimeout = 6 * time.Second

// Device is the device on which this process runs.
type Device struct {
	Config     config.Config
	ConfigFile string
	// Timeout is the longest wait for the agent that the caller allows. answerTimeout applies, too.
	Timeout time.Duration
	// ActAsOwner gives the process the rights of the agent. It is called before the agent's files are opened.
	ActAsOwner func() error
}

// Result is the status from the agent. If the agent does not answer, it has findings about the files and
// the service.
type Result struct {
	status   api.Status
	answered bool
}

// First returns the most important finding. Without findings, everything is fine.
func (r Result) First() (api.Finding, api.Answer) {
	a := r.status.Answer
	if len(r.status.Findings) > 0 && a.Level != api.LevelFine {
		return r.status.Findings[0], a
	}
	return api.Finding{Code: "fine", Level: a.Level, Text: a.Text, Detail: a.Detail}, a
}

// Notice returns the finding that goes before the first one, or an empty finding.
func (r Result) Notice() api.Finding { return health.Arrange(r.status).Notice }

// OfBadConfig returns the diagnosis of a device whose configuration cannot be loaded.
func OfBadConfig(file string, err error) Result {
	return judgeOffline(health.Offline{Reach: health.Absent, Config: err.Error(), ConfigFile: file})
}

// Diagnose asks the agent for its status. If the agent does not answer, it checks the files and the service.
func (d Device) Diagnose(ctx context.Context) Result {
	ask, cancel := context.WithTimeout(ctx, min(d.Timeout, answerTimeout))
	defer cancel()
	agent := client.New(d.Config.Socket)
	defer agent.Close()
	status, err := agent.Status(ask)
	if err == nil {
		return Result{status: status, answered: true}
	}
	o := health.Offline{Reach: health.Silent, Socket: d.Config.Socket}
	switch {
	case errors.Is(err, fs.ErrPermission):
		o.Reach = health.Denied
		o.FolderClosed = client.IsFolderClosed(o.Socket)
		return judgeOffline(o)
	case errors.Is(err, fs.ErrNotExist):
		o.Reach = health.Absent
	case errors.Is(err, syscall.ECONNREFUSED):
		o.Reach = health.Refused
	}
	d.checkFiles(ctx, &o)
	o.ConfigFile = d.ConfigFile
	return judgeOffline(o)
}

// judgeOffline returns the diagnosis of a device whose agent does not answer.
func judgeOffline(o health.Offline) (r Result) {
	r.status.Findings, r.status.Answer = health.Judge(&health.Facts{Now: time.Now(), Offline: &o})
	return r
}
