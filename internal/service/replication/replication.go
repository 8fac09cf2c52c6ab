// Package replication connects the folders of --data to the program that uses them. The supervisor of a
// service and `edgeraft lock` both get their replica.Replica from it.
package replication

import (
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/data/filesync"
	"github.com/edgeraft/edgeraft/internal/data/replica"
	"github.com/edgeraft/edgeraft/internal/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/service"
)

// Config describes the folders of one service or lock on this device.
type Config struct {
	Agent  *client.Client
	Name   string // of the service or lock
	Device string // a label for people
	// Spec has the folders that this device has accepted.
	Spec service.Spec
	// Newest returns the present definition, whose limits apply at once.
	Newest  func() service.Spec
	Store   store.Config
	Program capture.Program
	Report  func(api.DataReport)
	Log     func(format string, args ...any)
}

// New returns the replica of the folders. The caller starts and closes it.
func New(c Config) *replica.Replica {
	return replica.New(replica.Config{
		Config: c.Store, Agent: c.Agent, Name: c.Name, Program: c.Program, Report: c.Report, Log: c.Log,
		MaxLoss:  func() time.Duration { return service.MaxLoss(c.Newest()) },
		OverMQTT: func() bool { return c.Newest().DataOverMQTT },
		Former:   filesync.Former{Cluster: c.Agent, Lock: c.Name, Dirs: c.Spec.Data, Staying: c.Spec.Files, Device: c.Device, Log: c.Log},
	})
}
