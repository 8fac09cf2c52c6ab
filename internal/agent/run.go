package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/grants"
	"github.com/edgeraft/edgeraft/internal/sys/release"
)

// socketGroup may use the socket, if the system has such a group.
const socketGroup = "edgeraft"

// options say how to run an agent.
type options struct {
	config   config.Config
	platform Platform
	grants   grants.Store
	stderr   io.Writer
	env      map[string]string
	settings *settingsCheck
	program  *Program // the program that contains the agent, or nil
	// These are set by runAgents.
	shared    bool // the last agent ended with errRenew
	forgotten *forgottenBoots
}

// Run runs the agent until ctx ends, and then returns nil. Any other end is an error that only a
// new process can repair. cfg was loaded from the sources in from.
func Run(ctx context.Context, from config.Source, cfg config.Config, store grants.Store, stderr io.Writer) error {
	env := from.Host.Env
	ended := pauseAfterCrash(ctx, env)
	if err := ActAsOwner(cfg.DataDir, filepath.Dir(cfg.Socket)); err != nil {
		return fmt.Errorf("start the agent: %w", err)
	}
	setRuntime()
	var settings *settingsCheck
	if from.Path() != "" {
		settings = &settingsCheck{compare: config.NewComparer(from, cfg).Compare}
	}
	err := runAgents(ctx, options{config: cfg, settings: settings, platform: thisPlatform(), grants: store, stderr: stderr, env: env})
	if err == nil {
		ended()
	}
	return err
}

// runAgents runs an agent, and another one after each errReopen.
func runAgents(ctx context.Context, o options) error {
	o.forgotten = new(forgottenBoots)
	for {
		err := runAgentOnce(ctx, o)
		o.shared = errors.Is(err, errRenew)
		switch {
		case !errors.Is(err, errReopen):
			return err
		case ctx.Err() != nil: // a signal came while the agent was to begin anew
			return nil
		}
	}
}

// runAgentOnce runs one agent. It returns errReopen if another one must follow in this process.
func runAgentOnce(ctx context.Context, o options) (err error) {
	o.config.Name = nameAsNewMember(o.config)
	cfg := o.config
	logger := newLogger(cfg.LogLevel, o.stderr, o.env)
	if o.program != nil { // a recovery may have replaced the log
		if err := o.program.app.reset(); err != nil {
			return fmt.Errorf("start the agent: %w", err)
		}
	}
	if err := refuseCopy(ctx, cfg.DataDir); err != nil {
		return fmt.Errorf("start the agent: %w", err)
	}
	opt := o.platform.LogOptions(storageOptions(cfg, o.shared))
	opt.AfterBoot = o.forgotten.last()
	db, opened, err := upgrade{cfg, logger}.open(func() (*boltlog.Log, boltlog.Opened, error) { return openStorage(cfg, opt, logger) })
	if err != nil {
		return fmt.Errorf("start the agent: %w", explainStorage(err, cfg.DataDir))
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	if o.program != nil {
		o.program.app.expectOutcome(opened.Stored.Entries)
	}
	socket, err := o.platform.Listen(cfg.Socket, socketGroup)
	if err != nil {
		return fmt.Errorf("start the agent: %w", err)
	}
	a := newAgent(o, logger, db, opened)
	logger.Info("started", "version", release.Version(), "id", opened.Identity.ID, "name", cfg.Name,
		"cluster", cfg.Cluster, "socket", cfg.Socket, "log_entries", len(opened.Stored.Entries))
	for _, setting := range cfg.Obsolete.Ignored {
		logger.Warn("this setting is obsolete and has no effect; remove it", "setting", setting)
	}
	return a.run(ctx, socket)
}
