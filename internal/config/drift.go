package config

import (
	"errors"
	"io/fs"
	"os"
	"regexp"
	"strings"
)

// Drift says how the configuration file differs from the settings of a running agent.
type Drift struct {
	Changed []string // the keys that a restart would give another value
	Problem string   // why the file does not load, in one line and without its texts
}

// Comparer compares the configuration file with the settings of a running agent. It is not safe for concurrent use.
type Comparer struct {
	from    Source
	running Config
	last    *file // the content that drift describes; nil before the first comparison
	drift   Drift
}

// NewComparer returns a Comparer for an agent that got running from Load.
func NewComparer(from Source, running Config) *Comparer {
	return &Comparer{from: from, running: running}
}

// Compare reads the file, and parses it only if its text has changed. It blocks while the disk is stuck.
func (c *Comparer) Compare() Drift {
	if info, err := os.Stat(c.from.Path()); err == nil && isStream(info.Mode()) {
		return Drift{}
	}
	f := c.from.read()
	if c.from.Host.Root && errors.Is(f.err, fs.ErrPermission) {
		return Drift{} // the agent has given up the rights of root, with which it would read the file at its next start
	}
	if c.last == nil || *c.last != f {
		c.last = &f
		c.drift = c.driftOf(f)
	}
	return c.drift
}

// isStream reports whether a file is a pipe or a device, whose text cannot be read a second time.
func isStream(mode fs.FileMode) bool { return !mode.IsRegular() && !mode.IsDir() }

func (c *Comparer) driftOf(f file) (d Drift) {
	next, _, err := c.from.load(f)
	if err != nil {
		return Drift{Problem: withoutTexts(err)}
	}
	for _, s := range Settings {
		if s.Text(&next) != s.Text(&c.running) {
			d.Changed = append(d.Changed, s.Key)
		}
	}
	return d
}

// quotedText also matches a text that has lost its closing quote.
var quotedText = regexp.MustCompile(`"(\\.|[^"\\])*"?`)

// withoutTexts returns the first problem of an error, and hides all that it quotes. Findings leave the device, and
// a password may stand in any line of a broken file.
func withoutTexts(err error) string {
	const hidden = `"…"`
	first, _, _ := strings.Cut(err.Error(), "\n")
	first = quotedText.ReplaceAllString(first, hidden)
	if problem, remedy, _ := strings.Cut(first, "; "); strings.Contains(remedy, hidden) {
		return problem // the remedy is of no use without its examples
	}
	return first
}
