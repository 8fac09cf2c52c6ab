package filesync

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/service/filestatus"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

var huge = strings.Repeat("x", MaxBytes+1)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// has checks the content of the one file that matches a pattern.
func (d *device) has(pattern, want string) {
	d.t.Helper()
	names, err := filepath.Glob(filepath.Join(d.dir, pattern))
	if err != nil || len(names) != 1 {
		d.t.Fatalf("%s matches %q, %v", pattern, names, err)
	}
	if got, err := os.ReadFile(names[0]); err != nil || string(got) != want {
		d.t.Errorf("%s has %.20q, %v; want %.20q", pattern, got, err, want)
	}
}

func (h *holder) isRefused(reason string) {
	h.t.Helper()
	h.c.token++
	before := h.content(false)
	err := h.Fetch(h.t.Context(), h.c.token)
	if _, refused := errors.AsType[*RefusedError](err); !refused || !strings.Contains(err.Error(), reason) {
		h.t.Fatalf("got %v, want a refusal with %q", err, reason)
	}
	h.expect("after a refusal", false, before)
}

// reports checks the kinds of the problems that an agent finds.
func (f *fake) reports(t *testing.T, want ...filestatus.Kind) {
	t.Helper()
	var got []filestatus.Kind
	for _, r := range filestatus.Read(func(prefix, after string) (string, []byte) {
		list, err := f.List(t.Context(), prefix, client.ListOptions{After: after})
		if err != nil || len(list.Items) == 0 {
			return "", nil
		}
		return list.Items[0].Key, f.keys[list.Items[0].Key].Value
	}) {
		for _, p := range r.Problems {
			got = append(got, p.Kind)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("problems %v, want %v", got, want)
	}
}

func (f *fake) restore(backup map[string]client.GetResult) {
	f.index++
	clear(f.keys)
	for key, got := range backup {
		f.keys[key] = client.GetResult{Value: got.Value, Index: f.index}
	}
}

func TestOnlyTheDeviceWithAllFilesStarts(t *testing.T) {
	for _, first := range []string{"old", huge} {
		c := newFake()
		a, b := newHolder(t, c), newHolder(t, c)
		a.write("data", first)
		a.hold()
		a.write("data", huge)
		must(t, a.saveChanges(t.Context(), false))
		c.reports(t, filestatus.Behind)
		b.isRefused(`"data"`)
		a.hold()
		a.has("data", huge)
		a.write("data", "small again")
		a.Save(t.Context())
		c.reports(t)
		b.hold()
		b.has("data", "small again")
	}
}

func TestOutgrownFileSurvivesAnAcceptedCopy(t *testing.T) {
	c := newFake()
	a, b := newHolder(t, c), newHolder(t, c)
	a.hold()
	a.write("data", "old")
	must(t, a.saveChanges(t.Context(), false))
	a.write("data", huge)
	must(t, a.saveChanges(t.Context(), false), Accept(t.Context(), c, "boiler"))
	b.hold()
	a.hold()
	a.has("data", huge)
	b.isRefused("attic")
	must(t, Accept(t.Context(), c, "boiler"))
	b.hold()
	b.write("data", "changed")
	b.Save(t.Context())
	a.hold()
	a.Save(t.Context())
	a.has(displacedDir+"/*/data", huge)
	c.reports(t, filestatus.Displaced)
}

// The power fails after any step of a takeover.
func TestInterruptedTakeoverKeepsTheRightToStart(t *testing.T) {
	c := newFake()
	a, b := newHolder(t, c), newHolder(t, c)
	a.write("data", huge)
	for steps := range 4 {
		a.write("conf", fmt.Sprint(steps))
		ctx, cancel := context.WithCancel(t.Context())
		left := steps + 2
		c.before = func() {
			if left--; left < 0 {
				cancel()
			}
		}
		c.token++
		a.beginTenure(c.token)
		if err := a.claim(ctx); err != nil && !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		cancel()
		c.before = nil
		b.isRefused("attic")
	}
}

func TestDatabaseCountsWithItsLog(t *testing.T) {
	testenv.Command(t, "sqlite3", "sqlite3")
	c := newFake()
	a := newHolder(t, c)
	a.hold()
	must(t, exec.Command("sqlite3", filepath.Join(a.dir, "h.db"), ".dbconfig no_ckpt_on_close on",
		"pragma journal_mode=wal; create table t(x); insert into t values(zeroblob(7000000)); insert into t values(zeroblob(2000000))").Run())
	a.Save(t.Context())
	newHolder(t, c).isRefused("8 MiB")
	a.hold()
}

// Released wrappers have saved such versions, with only these fields in the head.
func TestOversizedVersionOpens(t *testing.T) {
	c := newFake()
	chunks := map[string][]byte{}
	file := entry{Mode: 0o644, Owner: "0", Group: "0", Size: int64(len(huge)), Chunks: addChunks(chunks, []byte(huge))}
	s := newStore(c, "lock", "boiler")
	_, err := s.save(t.Context(), version{ID: "old", Device: "shed", Token: 1}, tree{"h.db": file}, chunks)
	must(t, err)
	b := newHolder(t, c)
	must(t, c.run(t, "b", b))
	b.has("h.db", huge)

	list, err := json.Marshal(tree{"1": file, "2": file, "3": file})
	must(t, err)
	h, err := s.head(t.Context())
	must(t, err)
	h.version = version{Format: format, ID: "by hand", Tree: addChunks(chunks, list)}
	_, err = s.write(t.Context(), h, chunks)
	must(t, err)
	b.beginTenure(c.token)
	if err := b.claim(t.Context()); !errors.Is(err, errCopyTooLarge) {
		t.Errorf("a list of 24 MiB: %v", err)
	}
}

func TestTakeoverNeedsNoRoom(t *testing.T) {
	c := newFake()
	a, b := newHolder(t, c), newHolder(t, c)
	a.write("x", "1")
	a.hold()
	c.keys["full"] = client.GetResult{Value: make([]byte, maxState)}
	c.token = 999_999
	b.hold()
	b.has("x", "1")
	b.write("y", "does not fit")
	b.Save(t.Context())
	c.reports(t, filestatus.Behind)
	a.isRefused("newest version")
	b.hold()
}

func TestRestoreBringsTheFilesBack(t *testing.T) {
	for _, running := range []bool{true, false} {
		for _, withEpoch := range []bool{true, false} {
			c := newFake()
			a := newHolder(t, c)
			a.write("conf", "good")
			a.hold()
			backup := maps.Clone(c.keys)
			if !withEpoch {
				delete(backup, epochKey)
			}
			a.write("conf", "mistake")
			must(t, a.saveChanges(t.Context(), !running))
			c.restore(backup)
			if running {
				a.Save(t.Context())
				c.reports(t, filestatus.Restored)
			}
			a.hold()
			a.has("conf", "good")
			a.has(asideDir+"/*/conf", "mistake")
			a.Save(t.Context())
			c.reports(t)
		}
	}
}

func TestRestoreWithoutTheFolderKeepsIt(t *testing.T) {
	c := newFake()
	a, b := newHolder(t, c), newHolder(t, c)
	a.write("conf", "good")
	a.hold()
	c.restore(nil)
	a.Save(t.Context())
	b.hold()
	b.has("conf", "good")
}

func TestEmptyFirstDeviceDoesNotWin(t *testing.T) {
	c := newFake()
	a, empty, later := newHolder(t, c), newHolder(t, c), newHolder(t, c)
	for h, age := range map[*holder]time.Duration{a: time.Hour, later: -time.Hour} {
		h.write("db", "real")
		must(t, os.Chtimes(filepath.Join(h.dir, "db"), time.Time{}, time.Now().Add(-age)))
	}
	empty.hold()
	empty.write("db", "defaults")
	empty.Save(t.Context())
	later.isRefused("files accept")
	c.reports(t, filestatus.Conflict)
	a.hold()
	a.has("db", "real")
	empty.hold()
	empty.has("db", "real")
	empty.has(asideDir+"/*/db", "defaults")
}

// run gives the lock to a member with these folders, whose program ends at once.
func (f *fake) run(t *testing.T, member string, folders ...*holder) error {
	var dirs []string
	for _, h := range folders {
		dirs = append(dirs, h.dir)
	}
	f.token++
	f.owner = member
	files := NewFolders(f, "boiler", dirs, member, t.Logf)
	defer files.Save(t.Context())
	return files.Fetch(t.Context(), f.token)
}

func TestFolderNeverGetsTheContentOfAnother(t *testing.T) {
	c := newFake()
	folder := func(name, text string) *holder {
		h := newHolder(t, c)
		h.write(name, text)
		return h
	}
	www, etc := folder("index.html", "page"), folder("nginx.conf", "conf")
	otherWWW, otherEtc := folder("index.html", "default"), folder("nginx.conf", "default")
	must(t, c.run(t, "a", www))
	if _, refused := errors.AsType[*RefusedError](c.run(t, "b", otherEtc)); !refused {
		t.Error("another device starts with an unrelated folder")
	}
	must(t, c.run(t, "a", etc), c.run(t, "a", www, etc), c.run(t, "b", otherEtc, otherWWW), c.run(t, "a", etc, www))
	for h, want := range map[*holder]string{www: "page", otherWWW: "page", etc: "conf", otherEtc: "conf"} {
		h.has("[a-z]*", want)
	}
	if CheckFolders([]string{www.dir, etc.dir, www.dir}) != nil || CheckFolders([]string{www.dir, filepath.Dir(www.dir)}) == nil {
		t.Error("CheckFolders must refuse exactly the folders that overlap")
	}
}

func TestIgnoreFile(t *testing.T) {
	c := newFake()
	a, b := newHolder(t, c), newHolder(t, c)
	for _, name := range []string{"history.db", "db/CURRENT", "db/000003.log", "my-journal/day", "debug.log"} {
		a.write(name, "1")
	}
	a.hold()
	if got := a.logged.String(); !strings.Contains(got, `["debug.log" "my-journal"]`) {
		t.Errorf("logged %q", got)
	}
	a.write("history.db", huge)
	a.write(IgnoreFile, "# comment\r\n/*.db\r\n!my-journal/\r\n")
	a.Save(t.Context())
	c.reports(t)
	b.hold()
	want := []string{IgnoreFile, "db", "db/000003.log", "db/CURRENT", "my-journal", "my-journal/day"}
	if got := slices.Sorted(maps.Keys(b.content(false))); !slices.Equal(got, want) {
		t.Errorf("b has %q", got)
	}
	b.write("history.db", "of b")
	b.Save(t.Context())
	a.hold()
	a.has("history.db", huge)
}

func TestCopiedFilesKeepTheirPlace(t *testing.T) {
	c := newFake()
	a := newDevice(t, c)
	var lines []string
	a.log = func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	a.write("settings/conf", "1")
	a.sync()
	for i := range MaxEntries + 50 {
		a.write(fmt.Sprint("cache/", i), "")
	}
	a.write("settings/conf", "22")
	a.sync()
	if a.store.last.tree["settings/conf"].Size != 2 || len(lines) != 1 || !strings.Contains(lines[0], "52 more") {
		t.Errorf("the cluster has %+v; logged %q", a.store.last.tree["settings/conf"], lines)
	}
	c.reports(t, filestatus.Behind)
}

func TestRemovedFolderStaysRemovedAndModesArrive(t *testing.T) {
	c := newFake()
	a, b := newDevice(t, c), newDevice(t, c)
	a.write("gone/sub/x.py", "")
	a.write("shared/x", "")
	must(t, os.Chmod(filepath.Join(a.dir, "shared"), 0o775|os.ModeSetgid|os.ModeSticky))
	a.sync()
	b.sync()
	b.write("gone/sub/__pycache__/x.pyc", "")
	a.remove("gone")
	a.sync()
	b.sync()
	a.sync()
	if gone, mode := a.content(false)["gone"], b.content(false)["shared"]; gone != "" || mode != "dgtrwxrwxr-x" {
		t.Errorf("the removed folder is %q, and the shared one %q", gone, mode)
	}
}

func TestRootKeepsOwnersAndStaysInTheFolder(t *testing.T) {
	testenv.Root(t)
	testenv.Command(t, "sqlite3", "sqlite3")
	const user = 4321
	c := newFake()
	a, b := newHolder(t, c), newHolder(t, c)
	a.write("sub/conf", "")
	a.hold()
	must(t, exec.Command("sqlite3", filepath.Join(a.dir, "sub/x.db"), "pragma journal_mode=wal; create table t(x)").Run(),
		exec.Command("chown", "-R", fmt.Sprint(user), filepath.Dir(a.dir)).Run())
	must(t, a.saveChanges(t.Context(), false))
	b.hold()
	if info, err := os.Stat(filepath.Join(b.dir, "sub/x.db")); err != nil || stampOf(info).uid != user {
		t.Fatalf("the database arrives as %+v, %v", info, err)
	}
	root, err := os.OpenRoot(b.dir)
	must(t, err, os.Symlink(filepath.Join(a.dir, "sub/x.db"), filepath.Join(b.dir, "link.db")))
	defer root.Close()
	if _, err := backUpSQLite(t.Context(), root, "link.db", stamp{}); err == nil {
		t.Error("sqlite3 follows a symbolic link out of the folder")
	}
}
