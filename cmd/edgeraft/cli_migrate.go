package main

import (
	"context"
	"flag"
	"os"

	"github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
	"github.com/edgeraft/edgeraft/raft"
)

var migrateCommand = command{
	name: "migrate", args: "[FILE...]", max: raft.MaxMembers, scope: scopeLocal, json: true,
	summary: "continue a cluster of the first release with all its data",
	details: "Install the new version on all devices first. Each keeps its old log as log.db.623af0f in its data directory. Then run\n" +
		"this command on ONE device, with copies of that file from enough others to make a quorum. The\n" +
		"cluster continues with the newest log, and the other devices join it. A single device needs no command.",
	example: "sudo edgeraft migrate attic.db      # a copy of /var/lib/edgeraft/log.db.623af0f on attic",
	define: func(fs *flag.FlagSet) action {
		withoutMajority := fs.Bool("without-majority", false, "go on although most voters are lost, and their last writes with them")
		return func(ctx context.Context, inv *invocation) error {
			// The files are opened first, because localConfig gives up the rights of root.
			var files []*os.File
			for _, path := range inv.args {
				f, err := safepath.Open(path, os.O_RDONLY)
				if err != nil {
					return err
				}
				defer f.Close()
				files = append(files, f)
			}
			c, err := inv.localConfig()
			if err != nil {
				return err
			}
			m, err := agent.Migrate(ctx, c, files, *withoutMajority)
			if err != nil {
				return err
			}
			return inv.show(m, func() { inv.sayMigrated(m) })
		}
	},
}

func (inv *invocation) sayMigrated(m agent.Migrated) {
	if m.Already {
		inv.say("This device is already in the migrated cluster. Nothing was changed.")
		return
	}
	inv.say("The newest log is %s, with entries up to %d.", format.Printable(m.File), m.Index)
	if m.Backup != "" {
		inv.say("This device is in another cluster by now, so the old state was saved as the backup %s.", format.Printable(m.Backup))
		return
	}
	inv.say("The agent imports it now, or when it starts. The other devices can join for an hour. See: sudo edgeraft status")
}
