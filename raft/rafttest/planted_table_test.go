package rafttest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// root is the path of the module's root from this package.
const root = "../.."

// bug is a row of the table of planted bugs. It describes how to change the
// source to create the bug.
type bug struct {
	name  string
	what  string
	hunks []hunk
	// seeds is the number of seeds within which the simulator must find the bug.
	seeds uint64
	// scene and in are the test that finds the bug, and its package, for bugs that
	// the simulator does not find.
	scene, in string
	// foundings: the campaign of foundings must find the bug.
	foundings bool
	// rescues: the campaign of recoveries must find the bug.
	rescues bool
	// locks: the campaign of clusters with locks must find the bug.
	locks bool
	// objects: the campaign of replicated objects must find the bug.
	objects bool
	// queues: the campaign of queues must find the bug.
	queues bool
	// subscriptions: the campaign of subscriptions must find the bug.
	subscriptions bool
}

// hunk replaces lines of one file.
type hunk struct {
	file     string
	old, new string
}

// defaultCap is the default value of bug.seeds.
const defaultCap = 400

// readBugs reads the whole table. planted/README describes the format.
func readBugs(t *testing.T) []bug {
	t.Helper()
	files, err := filepath.Glob("planted/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("find the table of planted bugs: %v, %v", files, err)
	}
	var bugs []bug
	fileOf := map[string]string{}
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		read, err := parseBugs(string(text))
		if err != nil {
			t.Fatalf("%s: %v", f, err)
		}
		for _, b := range read {
			if other, ok := fileOf[b.name]; ok {
				t.Fatalf("%s: bug %s: the name is already used in %s", f, b.name, other)
			}
			fileOf[b.name] = f
		}
		bugs = append(bugs, read...)
	}
	return bugs
}

func parseBugs(text string) ([]bug, error) {
	var bugs []bug
	for i, line := range strings.Split(text, "\n") {
		key, rest, _ := strings.Cut(line, " ")
		if key == "bug" {
			bugs = append(bugs, bug{name: rest, seeds: defaultCap})
			continue
		}
		if line == "" || key == "#" {
			continue
		}
		if len(bugs) == 0 {
			return nil, fmt.Errorf("line %d: %q stands before the first bug", i+1, line)
		}
		if err := bugs[len(bugs)-1].read(line); err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	for i := range bugs {
		if err := bugs[i].check(); err != nil {
			return nil, fmt.Errorf("bug %s: %w", bugs[i].name, err)
		}
	}
	return bugs, nil
}

// read parses one line of a row.
func (b *bug) read(line string) (err error) {
	key, rest, _ := strings.Cut(line, " ")
	switch {
	case key == "file":
		b.hunks = append(b.hunks, hunk{file: rest})
		return nil
	case key == "seeds":
		b.seeds, err = strconv.ParseUint(rest, 10, 32)
		return err
	case key == "foundings":
		b.foundings = true
		b.seeds, err = strconv.ParseUint(rest, 10, 32)
		return err
	case key == "rescues":
		b.rescues = true
		b.seeds, err = strconv.ParseUint(rest, 10, 32)
		return err
	case key == "locks":
		b.locks = true
		b.seeds, err = strconv.ParseUint(rest, 10, 32)
		return err
	case key == "objects":
		b.objects = true
		b.seeds, err = strconv.ParseUint(rest, 10, 32)
		return err
	case key == "queues":
		b.queues = true
		b.seeds, err = strconv.ParseUint(rest, 10, 32)
		return err
	case key == "subscriptions":
		b.subscriptions = true
		b.seeds, err = strconv.ParseUint(rest, 10, 32)
		return err
	case key == "scene":
		b.in, b.scene, _ = strings.Cut(rest, " ")
		return nil
	case len(b.hunks) == 0:
		b.what = strings.TrimSpace(b.what + " " + strings.TrimSpace(line))
		return nil
	}
	h := &b.hunks[len(b.hunks)-1]
	text := line[1:] + "\n"
	switch line[0] {
	case ' ':
		h.old, h.new = h.old+text, h.new+text
	case '-':
		h.old += text
	case '+':
		h.new += text
	default:
		return fmt.Errorf("%q is neither a word of the table nor a line of a change", line)
	}
	return nil
}

func (b *bug) check() error {
	switched := false
	for _, h := range b.hunks {
		switched = switched || strings.Contains(h.new, "planted("+strconv.Quote(b.name)+")")
	}
	if b.what == "" || !switched {
		return fmt.Errorf("it needs words on what it is, and a change that asks planted(%q)", b.name)
	}
	return nil
}

// patch returns the sources with all bugs, each behind its switch, by path from
// the root. If a row does not fit the source, the result is an error.
func patch(bugs []bug) (map[string][]byte, error) {
	sources := map[string][]byte{}
	var misfits []error
	for _, b := range bugs {
		for _, h := range b.hunks {
			text, ok := sources[h.file]
			if !ok {
				read, err := os.ReadFile(filepath.Join(root, h.file))
				if err != nil {
					return nil, err
				}
				text = read
			}
			old := []byte("\n" + h.old)
			if n := bytes.Count(text, old); n != 1 {
				misfits = append(misfits, fmt.Errorf("the planted bug %s no longer fits %s: the text it replaces occurs %d times there; adjust its row to the source:\n%s", b.name, h.file, n, h.old))
				continue
			}
			sources[h.file] = bytes.Replace(text, old, []byte("\n"+h.new), 1)
		}
	}
	return sources, errors.Join(misfits...)
}

// TestPlantedBugsFit checks that all changes in the table still fit the source.
func TestPlantedBugsFit(t *testing.T) {
	if _, err := patch(readBugs(t)); err != nil {
		t.Fatal(err)
	}
}
