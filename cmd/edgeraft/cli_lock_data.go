package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/data/filesync"
	"github.com/edgeraft/edgeraft/internal/data/replica"
	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/runner"
	"github.com/edgeraft/edgeraft/internal/sys/parse"
)

// dataFlags has the flags about replicated folders that `lock` and `service add` share.
type dataFlags struct {
	folders, exclude *[]string
	maxLoss          *time.Duration
	overMQTT         *bool
}

func defineDataFlags(fs *flag.FlagSet, more string) dataFlags {
	return dataFlags{
		folders:  listFlag(fs, "data", "a `FOLDER` of any size that the standbys copy, seconds behind; may be repeated"+more),
		exclude:  listFlag(fs, "exclude", "a `PATTERN`, such as '*.log' or /cache, for files that --data leaves out; may be repeated"),
		maxLoss:  durationFlag(fs, "max-loss", 0, "a standby whose data is this `TIME` behind may not take over (default 1m)"),
		overMQTT: fs.Bool("data-over-mqtt", false, "copy --data also to a standby that only the MQTT broker reaches"),
	}
}

// dataSpec checks the flags of `lock`. A folder that both --files and --data name is converted.
func (f *lockFlags) dataSpec() (service.Spec, error) {
	spec := service.Spec{Exclude: *f.data.exclude, MaxLossMS: f.data.maxLoss.Milliseconds(), DataOverMQTT: *f.data.overMQTT}
	for _, name := range *f.data.folders {
		if name == "" {
			return spec, usageError{"--data needs a folder"}
		}
		dir, err := existingFolder(name)
		if err != nil {
			return spec, err
		}
		f.folders = slices.DeleteFunc(f.folders, func(other string) bool { return other == dir })
		if dir, err = filepath.EvalSymlinks(dir); err != nil {
			return spec, err
		}
		spec.Data = append(spec.Data, dir)
	}
	spec.Files = f.folders
	if err := service.ValidateData(spec); err != nil {
		return spec, usageError{err.Error()}
	}
	return spec, nil
}

func (f *lockFlags) dataStore(spec service.Spec) (c store.Config, err error) {
	if err := lock.CheckName(f.Name); err != nil {
		return c, usageError{err.Error()}
	}
	c.Layout = service.DataLayout(spec)
	if os.Geteuid() != 0 {
		c.Layout.Owners = tree.NoOwners
	}
	parent, base := filepath.Split(spec.Data[0])
	if c.Dir, err = parse.AbsPath(cmp.Or(f.dataState, parent+"."+base+".edgeraft")); err != nil {
		return c, err
	}
	if slices.ContainsFunc(service.Folders(spec), func(dir string) bool { return service.Within(c.Dir, dir) || service.Within(dir, c.Dir) }) {
		return c, usageError{"--data-state must lie apart from the folders that are copied"}
	}
	return c, nil
}

// dataGCPercent keeps the garbage small beside the lists of files.
const dataGCPercent = 25

// startData makes this device a standby for the folders of --data, if there are any.
func (f *lockFlags) startData(ctx context.Context, device string) (stop func(), err error) {
	spec, err := f.dataSpec()
	if err != nil || len(spec.Data) == 0 {
		return func() {}, err
	}
	c, err := f.dataStore(spec)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(c.Dir); err != nil { // a program that has run here before goes on, with a finding
		if err := c.Layout.CheckFileSystems(); err != nil {
			return nil, usageError{err.Error()}
		}
	}
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("%w; name another place for the journal with --data-state", err)
	}
	debug.SetGCPercent(dataGCPercent)
	f.Reporter = runner.NewReporter(f.Agent, f.Name, f.Restart)
	f.Running = new(runner.Command)
	data := replica.New(replica.Config{
		Config: c, Agent: f.Agent, Name: f.Name, Program: f.Running, Report: f.Reporter.ReportData, Log: f.Log,
		MaxLoss:  func() time.Duration { return service.MaxLoss(spec) },
		OverMQTT: func() bool { return spec.DataOverMQTT },
		Former:   filesync.Former{Cluster: f.Agent, Lock: f.Name, Dirs: spec.Data, Staying: spec.Files, Device: device, Log: f.Log},
	})
	stop = func() {
		f.Reporter.Close()
		data.Close()
	}
	if err := data.Open(ctx); err != nil {
		stop()
		return nil, err
	}
	data.Start()
	f.Data = data
	f.Last = data.Lags
	return stop, nil
}
