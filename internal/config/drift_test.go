package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// userWith returns the sources of a user whose file, at its default path, has a text. "" stands for no file.
func userWith(t *testing.T, text string) Source {
	t.Helper()
	from := Source{Host: Host{Env: map[string]string{"HOME": "/home/pi", "CONFIGURATION_DIRECTORY": t.TempDir()}}}
	edit(t, from, text)
	return from
}

func edit(t *testing.T, from Source, text string) {
	t.Helper()
	err := os.WriteFile(from.Path(), []byte(text), 0o600)
	if err == nil && text == "" {
		err = os.Remove(from.Path())
	}
	if err != nil {
		t.Fatal(err)
	}
}

func comparerOf(t *testing.T, from Source) *Comparer {
	t.Helper()
	running, _, err := Load(from)
	if err != nil {
		t.Fatal(err)
	}
	return NewComparer(from, running)
}

func TestDrift(t *testing.T) {
	const usual = "max_voters = 3\n"
	for name, c := range map[string]struct {
		before, after string
		changed       []string
		problem       string
	}{
		"a comment":            {before: usual, after: "# few\n" + usual},
		"a default":            {before: usual, after: usual + "peers = []\ndead_after = '600s'"},
		"overridden values":    {before: usual, after: usual + "cluster = 'b'\nlog.level = 'warn'"},
		"a value":              {before: usual, after: "max_voters = 7\n", changed: []string{"max_voters"}},
		"a new file":           {after: "on_alarm = '/a'\npeers = ['b']", changed: []string{"peers", "on_alarm"}},
		"a deleted file":       {before: usual, changed: []string{"max_voters"}},
		"a typo":               {before: usual, after: "max_votres = 3", problem: "line 1: max_votres: no such key; did you mean max_voters?"},
		"a value out of range": {before: usual, after: "max_voters = 4", problem: "max_voters: is 4; use an odd number"},
	} {
		from := userWith(t, c.before)
		from.Host.Env["EDGERAFT_CLUSTER"] = "a"
		from.Flags = map[string]string{"log.level": "debug"}
		comparer := comparerOf(t, from)
		edit(t, from, c.after)
		got := comparer.Compare()
		problemFits := strings.Contains(got.Problem, c.problem) && (got.Problem == "") == (c.problem == "")
		if !slices.Equal(got.Changed, c.changed) || !problemFits {
			t.Errorf("%s: %+v", name, got)
		}
		edit(t, from, c.before)
		if got := comparer.Compare(); got.Changed != nil || got.Problem != "" {
			t.Errorf("%s, undone: %+v", name, got)
		}
	}
}

func TestAPipeIsNotReadAgain(t *testing.T) {
	from := Source{File: filepath.Join(t.TempDir(), "pipe")}
	if err := syscall.Mkfifo(from.File, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := NewComparer(from, Config{}).Compare(); got.Changed != nil || got.Problem != "" {
		t.Errorf("%+v", got)
	}
}

func TestDriftShowsNoText(t *testing.T) {
	const secret = "hunter"
	comparer := comparerOf(t, userWith(t, ""))
	for _, s := range append(Accepted(), Setting{Key: "password"}) {
		for _, form := range []string{`%s`, `"%s`, `"%s"`, `["%s", "%[1]s"]`, `'a"%s; b'`, `"~%s/"`, `"mqtt://a:%s@b:c"`, `"a:%s@b"`, `"%s://b"`, `"mqtt://a:%s"`, `1%s`} {
			line := s.Key + " = " + fmt.Sprintf(form, secret)
			if got := comparer.driftOf(file{text: line}).Problem; strings.Contains(got, secret) {
				t.Errorf("%s: %s", line, got)
			}
		}
	}
}
