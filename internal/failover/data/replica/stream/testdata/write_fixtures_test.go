package stream

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/data/replica/takeover"
)

// scripts/make-fixtures.sh runs this file in the checkout of a release. release_test.go reads the result,
// and describes it.
func TestWriteFixtures(t *testing.T) {
	root := t.TempDir()
	for _, dir := range []string{"before", "standby", "holder/data"} {
		check(t, os.MkdirAll(filepath.Join(root, dir), 0o755))
	}
	var record struct {
		Calls    [][2][]byte
		Versions []string
		Standby  takeover.Copy
		Holder   takeover.Copy
	}

	// The files are so much alike that the comparison goes down to the hashes of blocks.
	pages := bytes.Repeat([]byte("page"), 8<<10)
	p := newPair(t, root+"/standby")
	check(t, errors.Join(writeAt(p.to+"/db", 0, pages), writeAt(p.to+"/own", 0, []byte("only here"))))
	check(t, exec.Command("cp", "-a", p.to, root+"/before").Run())
	p.connect()
	call := p.sender.Call
	p.sender.Call = func(ctx context.Context, request []byte) ([]byte, error) {
		answer, err := call(ctx, request)
		record.Calls = append(record.Calls, [2][]byte{request, answer})
		return answer, err
	}
	send := func(changes ...error) {
		check(t, errors.Join(changes...))
		_, err := p.source.Capture(t.Context())
		check(t, err)
		if _, confirmed, err := p.sender.Round(t.Context(), p.store.Copy().Version); !confirmed {
			t.Fatalf("the version is not confirmed: %v", err)
		}
		record.Versions = append(record.Versions, describe(t, p.from))
	}
	send(writeAt(p.from+"/db", 0, pages), writeAt(p.from+"/db", 5000, []byte("first")), os.Mkdir(p.from+"/dir", 0o750),
		writeAt(p.from+"/dir/name\xff", 0, []byte("removed later")), os.Symlink("db", p.from+"/link"))
	send(writeAt(p.from+"/db", 9000, []byte("second")), os.Remove(p.from+"/dir/name\xff"), os.Chmod(p.from+"/db", 0o600))
	check(t, p.store.Checkpoint(t.Context()))
	send(writeAt(p.from+"/db", 40_000, []byte("third")), writeAt(p.from+"/dir/new", 0, []byte("new")), os.Chown(p.from+"/dir/new", 54321, 54321))
	record.Standby = p.store.Copy()
	p.close()

	config := p.config
	config.Layout.Dirs = []string{root + "/holder/data"}
	config.Dir = root + "/holder/private"
	holder, err := store.Open(t.Context(), config)
	check(t, err)
	check(t, errors.Join(holder.Adopt(dataID), holder.Own(takeover.Version{Token: 7}.Next(7)),
		writeAt(root+"/holder/data/db", 0, []byte("live")), holder.NoteFilled(), holder.Checkpoint(t.Context())))
	record.Holder = holder.Copy()
	holder.Close()

	text, err := json.Marshal(record)
	out := os.Getenv("FIXTURES")
	check(t, errors.Join(err, os.WriteFile(root+"/record.json", text, 0o644), os.MkdirAll(out, 0o755)))
	// This format keeps the nanoseconds of the times.
	check(t, exec.Command("tar", "--format=posix", "-czf", out+"/data.tar.gz", "-C", root, ".").Run())
}
