package filesync

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestMistakesLeaveTheOldContentAside(t *testing.T) {
	c := newFake()
	a, b := newDevice(t, c), newDevice(t, c)
	for _, name := range []string{"removed.conf", "emptied", "stays"} {
		a.write(name, "good")
	}
	a.sync()
	b.sync()
	a.remove("removed.conf")
	restarted := newDevice(t, c)
	restarted.dir = a.dir
	restarted.write("emptied", "")
	restarted.sync()
	b.sync()
	b.expect("the folder", false, map[string]string{"emptied": "-rw-r--r-- ", "stays": "-rw-r--r-- good"})
	b.expect("aside", true, map[string]string{"removed.conf": "-rw-r--r-- good", "emptied": "-rw-r--r-- good"})
}

func TestRestoreLeavesTheNewerFilesAside(t *testing.T) {
	c := newFake()
	a := newDevice(t, c)
	a.write("edited", "old")
	a.sync()
	backup := maps.Clone(c.keys)
	a.write("edited", "edit")
	a.write("added", "new")
	a.sync()
	c.index++
	for key, got := range backup {
		got.Index = c.index
		backup[key] = got
	}
	c.keys = backup
	a.sync()
	a.expect("the folder", false, map[string]string{"edited": "-rw-r--r-- old"})
	a.expect("aside", true, map[string]string{"edited": "-rw-r--r-- edit", "added": "-rw-r--r-- new"})
}

func TestAsideFolderBelongsToTheOwnerOfTheOriginal(t *testing.T) {
	testenv.Root(t)
	c := newFake()
	a, b := newDevice(t, c), newDevice(t, c)
	a.write("private/key", "secret")
	a.write("stays", "")
	if err := errors.Join(os.Chmod(a.dir+"/private", 0o700), os.Chown(b.dir, 12345, 12345)); err != nil {
		t.Fatal(err)
	}
	a.sync()
	b.sync()
	a.remove("private")
	a.sync()
	b.sync()
	kept, _ := filepath.Glob(filepath.Join(b.dir, asideDir, "*/private"))
	if len(kept) != 1 {
		t.Fatalf("kept are %q", kept)
	}
	if info, err := os.Stat(kept[0]); err != nil || info.Mode().Perm() != 0o700 || info.Sys().(*syscall.Stat_t).Uid != 0 {
		t.Errorf("%+v, %v", info, err)
	}
}

// The sets lie in the future, as after a start with a wrong date.
func TestAsideStaysWithinItsLimit(t *testing.T) {
	c := newFake()
	a, b := newDevice(t, c), newDevice(t, c)
	a.write("x", "old")
	a.sync()
	b.sync()
	oldest := asideDir + "/2999-01-01T00.00.00.000Z"
	b.write(oldest+"/folder/large", "")
	if err := os.Truncate(filepath.Join(b.dir, oldest, "folder/large"), maxAsideBytes); err != nil {
		t.Fatal(err)
	}
	a.write("x", "new")
	a.sync()
	b.sync()
	if _, err := os.Stat(filepath.Join(b.dir, oldest)); err == nil {
		t.Fatal("the oldest set is still there")
	}
	b.expect("aside", true, map[string]string{"x": "-rw-r--r-- old"})
}

func TestSurplus(t *testing.T) {
	// A version is a name of one letter with its size, and a blank ends a set.
	for _, c := range []struct {
		name, before, after string
		limit               asideLimit
	}{
		{"all fits", "a1 a1 a1", "a1 a1 a1", asideLimit{3, 3}},
		{"routine changes spare a removal", "a5,b5 x1 x1 x1 x1", "a5 b5 x1 x1", asideLimit{4, 99}},
		{"routine changes spare the content of an emptied file", "a5 a0 a1 a2 a1", "a5 a2 a1", asideLimit{3, 99}},
		{"the busiest file pays", "a1 a2 x1 x1 x1 x1", "a1 a2 x1 x1", asideLimit{4, 99}},
		{"the largest spares pay for bytes", "a1 a1 a1 x8 x9", "a1 a1 a1 x9", asideLimit{99, 15}},
		{"without spares the oldest goes", "a1 b9 c1", "b9 c1", asideLimit{2, 99}},
		{"the newest set stays", "a1 b9,c9", "b9 c9", asideLimit{1, 1}},
	} {
		var versions []asideVersion
		for i, set := range strings.Fields(c.before) {
			for v := range strings.SplitSeq(set, ",") {
				versions = append(versions, asideVersion{set: fmt.Sprint(i), name: v[:1], size: int64(v[1] - '0')})
			}
		}
		drop := surplus(versions, c.limit)
		var left []string
		for _, v := range versions {
			if !slices.Contains(drop, v) {
				left = append(left, fmt.Sprint(v.name, v.size))
			}
		}
		if got := strings.Join(left, " "); got != c.after {
			t.Errorf("%s: %s stay, want %s", c.name, got, c.after)
		}
	}
}
