package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"runtime"

	"github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/grants"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/release"
)

var versionCommand = command{
	name: "version", scope: scopeNone, json: true,
	summary: "print the version of this program",
	example: "edgeraft version",
	define: withoutFlags(func(_ context.Context, inv *invocation) error {
		facts := map[string]string{"version": release.Version(), "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH}
		return inv.show(facts, func() {
			inv.say("edgeraft %s %s %s/%s", release.Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
		})
	}),
}

var runCommand = command{
	name: "run", scope: scopeLocal,
	summary: "run the agent in the foreground",
	details: "Without an invitation, the agent waits for `edgeraft init` or `edgeraft join`. Ctrl-C or SIGTERM stops it.",
	example: "edgeraft run\nedgeraft run --data-dir ./data --socket ./edgeraft.sock --key-file ./cluster.key",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		c, _, err := config.Load(inv.from)
		if errors.Is(err, fs.ErrPermission) {
			cure := format.Command("sudo chgrp edgeraft %s && sudo chmod 640 %s", inv.from.Path(), inv.from.Path())
			err = fmt.Errorf("%w; to let the packaged agent read it, type: %s", err, cure)
		}
		switch {
		case err != nil && agent.Supervised():
			inv.note("%v", err)
			return exitStatus(exitConfig)
		case err != nil:
			return configError{err}
		}
		store, err := grants.For(inv.from.Path(), c.Socket)
		if err != nil {
			return err
		}
		return agent.Run(ctx, inv.from, c, store, inv.stderr)
	}),
}
