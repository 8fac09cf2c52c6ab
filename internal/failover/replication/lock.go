package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/failover/runner"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/parse"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

// FolderError says that the user has to name another folder.
type FolderError struct{ error }

// Lock describes the folders of `edgeraft lock --data`.
type Lock struct {
	Spec     service.Spec // has at least one folder in Data
	StateDir string       // for the journal and the restore points; "" for a folder beside the first one
}

// Start makes this device a standby for the folders, and adds them to the options of the runner.
func (l Lock) Start(ctx context.Context, o *runner.Options) (stop func(), err error) {
	state, err := l.prepareStore()
	if err != nil {
		return nil, err
	}
	o.Reporter = runner.NewReporter(o.Agent, o.Name, o.Restart)
	o.Running = new(runner.Command)
	data := New(Config{
		Agent: o.Agent, Name: o.Name, Spec: l.Spec, Newest: func() service.Spec { return l.Spec },
		Store: state, Program: child{o.Running}, Reporter: o.Reporter, Log: o.Log,
	})
	stop = func() {
		o.Reporter.Close()
		Close(data, o.Agent)
	}
	if err := data.Open(ctx); err != nil && !store.IsFull(err) { // a full card still serves its saved states
		stop()
		return nil, err
	}
	data.Start()
	o.Data = data
	return stop, nil
}

// prepareStore checks and creates the folder for the journal and the restore points.
func (l Lock) prepareStore() (c store.Config, err error) {
	c.Layout = failover.DataLayout(l.Spec)
	if os.Geteuid() != 0 {
		c.Layout.Owners = tree.NoOwners
	}
	if c.Dir, err = parse.AbsPath(cmp.Or(l.StateDir, defaultStateDir(l.Spec.Data[0]))); err != nil {
		return c, err
	}
	for _, dir := range l.Spec.Data {
		if fspath.Overlap(c.Dir, dir) {
			return c, FolderError{errors.New("--data-state must lie apart from the folders that are copied")}
		}
	}
	if _, err := os.Stat(c.Dir); err != nil { // a program that has run here before goes on, with a finding
		if v := storage.Judge(c.Dir); len(v.Loses) > 0 && l.StateDir != "" {
			return c, FolderError{v.CheckData()}
		}
		for _, dir := range c.Layout.Dirs {
			if err := storage.Judge(dir).CheckData(); err != nil {
				return c, FolderError{err}
			}
		}
	}
	if err := safepath.MkdirAll(c.Dir, 0o700); safepath.IsRefused(err) {
		return c, FolderError{err}
	} else if err != nil {
		return c, fmt.Errorf("%w; name another place for the journal with --data-state", err)
	}
	return c, nil
}

func defaultStateDir(folder string) string {
	parent, base := filepath.Split(folder)
	return parent + "." + base + ".edgeraft"
}
