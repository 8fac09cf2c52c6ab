package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/raft"
)

const logDetails = "It reads the files of this device into memory, and changes nothing. The agent may run meanwhile. It needs the right to\n" +
	"read the data directory (sudo)."

var logVerifyCommand = command{
	name: "log verify", scope: scopeLocal, json: true,
	summary: "check the database of this device",
	details: logDetails + "\nExit code 1 means that the data are damaged or unreadable. The readable part is shown anyway.",
	example: "edgeraft log verify\nedgeraft log verify --data-dir /media/card/var/lib/edgeraft",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		in, err := inv.inspect(ctx)
		if in.Path == "" {
			return err
		}
		switch {
		case inv.json:
			return errors.Join(inv.sayJSON(verdictOf(in, err)), err)
		case in.Identity.ID != "":
			err = errors.Join(err, inv.sayValues(verdictOf(in, err), "sound", "error"))
		}
		if err == nil {
			inv.say("Sound.")
		}
		return err
	}),
}

var logDumpCommand = command{
	name: "log dump", scope: scopeLocal,
	summary: "print the stored log as JSON: state, snapshot and entries",
	details: logDetails + "\nTimes count from the start of the cluster. Each line is an object: \"device\", \"state\", \"snapshot\" if there is one, and\n" +
		"then one \"entry\" each. Entries after the commit index may still be replaced. Exit code 1 means that the\n" +
		"files are damaged. Then do not rely on the output.",
	example: "edgeraft log dump\nedgeraft log dump --from 100 --to 200",
	define: func(fs *flag.FlagSet) action {
		span := dumpSpan{to: ^raft.Index(0)}
		indexFlag(fs, "from", 1, "the first `INDEX` to print", func(n uint64) { span.from = raft.Index(n) })
		indexFlag(fs, "to", 1, "the last `INDEX` to print", func(n uint64) { span.to = raft.Index(n) })
		return func(ctx context.Context, inv *invocation) error {
			if span.from > span.to {
				return usageError{fmt.Sprintf("--from %d is behind --to %d", span.from, span.to)}
			}
			in, err := inv.inspect(ctx)
			if in.Identity.ID == "" {
				return err
			}
			return errors.Join(inv.dump(in, span), err)
		}
	},
}

// dumpSpan has the indexes of the first and the last entry to print.
type dumpSpan struct{ from, to raft.Index }

// inspect reads the database. After an error in the configuration, the Inspection has no path.
func (inv *invocation) inspect(ctx context.Context) (boltlog.Inspection, error) {
	c, err := inv.localConfig()
	if err != nil {
		return boltlog.Inspection{}, err
	}
	in, err := boltlog.Inspect(ctx, c.DataDir)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w (no agent ever ran with this data_dir; --data-dir names another)", err)
	}
	return in, err
}

// verdict is the JSON of log verify.
type verdict struct {
	Sound     bool         `json:"sound"`
	Error     string       `json:"error,omitempty"`
	Path      string       `json:"path"`
	FileBytes uint64       `json:"file_bytes"`
	Device    dumpedDevice `json:"device"`
	State     dumpedState  `json:"state"`
	Snapshot  *dumpedHead  `json:"snapshot,omitempty"`
	Entries   int          `json:"entries"`
	First     raft.Index   `json:"first,omitempty"`
	Last      raft.Index   `json:"last,omitempty"`
}

type dumpedDevice struct {
	ID       raft.NodeID   `json:"id"`
	Cluster  string        `json:"cluster"`
	Boot     uint64        `json:"boot"`
	Replaces []raft.NodeID `json:"replaces,omitempty"` // its ID before it lost its storage
}

type dumpedState struct {
	ClusterID string      `json:"cluster_id,omitempty"`
	Term      raft.Term   `json:"term"`
	Vote      raft.NodeID `json:"vote,omitempty"`
	Commit    raft.Index  `json:"commit"` // at least
}

type dumpedHead struct {
	Index   raft.Index        `json:"index"`
	Term    raft.Term         `json:"term"`
	TimeMS  raft.Time         `json:"time_ms"`
	Bytes   int               `json:"bytes"`
	Members []api.EventMember `json:"members,omitempty"`
}

// dumpedEntry is one entry in the JSON of log dump. If no state machine knows the command, Op is "unknown",
// and Bytes has the whole command.
type dumpedEntry struct {
	Index  raft.Index      `json:"index"`
	Term   raft.Term       `json:"term"`
	Kind   string          `json:"kind"`
	TimeMS raft.Time       `json:"time_ms"`
	ID     raft.ProposalID `json:"proposal_id,omitempty"`
	Size   int             `json:"bytes"` // of the command, as stored
	Op     string          `json:"op,omitempty"`
	Key    string          `json:"key,omitempty"`
	api.Bytes
	Text           string            `json:"text,omitempty"`
	IdempotencyKey *api.Bytes        `json:"idempotency_key,omitempty"`
	Members        []api.EventMember `json:"members,omitempty"`
}

var entryKinds = map[raft.EntryKind]string{raft.EntryNoOp: "no-op", raft.EntryCommand: "command", raft.EntryConfig: "config"}

func verdictOf(in boltlog.Inspection, err error) verdict {
	identity, state, entries := in.Identity, in.Stored.State, in.Stored.Entries
	v := verdict{
		Sound: err == nil, Path: in.Path, FileBytes: in.FileBytes, Entries: len(entries),
		Device: dumpedDevice{ID: identity.ID, Cluster: identity.Cluster, Boot: identity.Boot, Replaces: identity.Replaces},
		State:  dumpedState{Term: state.Term, Vote: state.Vote, Commit: state.Commit},
	}
	if err != nil {
		v.Error = err.Error()
	}
	if !state.Cluster.IsZero() {
		v.State.ClusterID = state.Cluster.String()
	}
	if s := in.Stored.Snapshot; s != nil {
		v.Snapshot = &dumpedHead{Index: s.Index, Term: s.Term, TimeMS: s.Time, Bytes: len(s.Data), Members: membersOf(s.Config)}
	}
	if len(entries) > 0 {
		v.First, v.Last = entries[0].Index, entries[len(entries)-1].Index
	}
	return v
}

func membersOf(c *raft.Configuration) (members []api.EventMember) {
	if c != nil {
		for _, m := range c.Members {
			members = append(members, api.EventMember{ID: string(m.ID), Name: m.Name, Role: m.Role.String()})
		}
	}
	return members
}

func entryOf(e raft.Entry) dumpedEntry {
	d := dumpedEntry{
		Index: e.Index, Term: e.Term, Kind: entryKinds[e.Kind],
		TimeMS: e.Time, ID: e.ID, Size: len(e.Data), Members: membersOf(e.Config),
	}
	if e.Kind == raft.EntryCommand {
		d.describe(e.Data)
	}
	return d
}

// describe adds the meaning of a command.
func (d *dumpedEntry) describe(stored []byte) {
	if len(stored) == 0 {
		d.Op = "due" // raft/server.App.Due
		return
	}
	enveloped, _ := envelope.Describe(stored)
	if enveloped.Text != "" {
		d.Op, d.Text = "restore", enveloped.Text
		return
	}
	if enveloped.Key != nil {
		b := api.BytesOf(enveloped.Key)
		d.IdempotencyKey = &b
	}
	for _, describe := range []func([]byte) (op, name, text string, ok bool){lock.Describe, object.Describe, queue.Describe} {
		if op, name, text, ok := describe(enveloped.Data); ok {
			d.Op, d.Key, d.Text = op, name, text
			return
		}
	}
	if version, ok := agent.VersionSwitch(enveloped.Data); ok {
		d.Op, d.Text = "version", fmt.Sprintf("the program switches to version %d", version)
		return
	}
	c, ok := kv.Describe(enveloped.Data)
	if command, of := agent.ProgramCommand(enveloped.Data); of {
		c, ok = kv.Description{Op: "command", Value: command}, true
	}
	if !ok {
		c = kv.Description{Op: "unknown", Value: stored}
	}
	d.Op, d.Key, d.Text = c.Op, c.Key, c.Text
	if c.Op == "put" || c.Value != nil {
		d.Bytes = api.BytesOf(c.Value)
	}
}

// dump prints the state, the snapshot and each entry as a line of JSON.
func (inv *invocation) dump(in boltlog.Inspection, span dumpSpan) error {
	v := verdictOf(in, nil)
	err := errors.Join(inv.sayJSON(map[string]any{"device": v.Device}), inv.sayJSON(map[string]any{"state": v.State}))
	if v.Snapshot != nil {
		err = errors.Join(err, inv.sayJSON(map[string]any{"snapshot": v.Snapshot}))
	}
	for _, e := range in.Stored.Entries {
		if err != nil || inv.stdout.err != nil {
			break
		}
		if e.Index >= span.from && e.Index <= span.to {
			err = inv.sayJSON(map[string]any{"entry": entryOf(e)})
		}
	}
	return err
}
