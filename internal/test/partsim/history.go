package partsim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// History is what happens to one service. The package's comment describes its text.
type History struct {
	Setup         Setup
	Waits, Freeze bool
	Check         bool // it passes while the program of the part "app" works
	Steps         []Step
}

// Step is a command or a fault.
type Step struct {
	After  time.Duration // since the step before, or 0 for when that has settled
	Verb   string        // such as "docker compose up -d"
	Args   []string
	Expect States // may leave parts out
}

// States has a version, Down, Frozen or Failing for each part. A unit has the version 1.
type States map[string]string

// The states of a part that does not serve.
const (
	Down    = "down"
	Frozen  = "frozen"
	Failing = "failing" // it is started again and again
)

func (s States) failing() bool { return slices.Contains(slices.Collect(maps.Values(s)), Failing) }

func (s States) String() string {
	var words []string
	for _, name := range slices.Sorted(maps.Keys(s)) {
		words = append(words, name+"="+s[name])
	}
	return strings.Join(words, " ")
}

func (s Step) String() string {
	line := strings.Join(append([]string{s.Verb}, s.Args...), " ")
	if s.After != 0 {
		line = fmt.Sprintf("+%v %s", s.After, line)
	}
	if len(s.Expect) > 0 {
		line += " => " + s.Expect.String()
	}
	return line
}

func (h History) String() string {
	lines := []string{"setup " + h.Setup.Name}
	if h.Waits {
		lines[0] += " wait"
	}
	if h.Freeze {
		lines[0] += " freeze"
	}
	if h.Check {
		lines[0] += " check"
	}
	for _, s := range h.Steps {
		lines = append(lines, s.String())
	}
	return strings.Join(lines, "\n") + "\n"
}

// Parse reads the text of a History. A "#" begins a comment.
func Parse(text string) (h History, err error) {
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		switch line = strings.TrimSpace(line); {
		case line == "":
		case h.Setup.Name == "":
			err = h.parseSetup(line)
		default:
			var s Step
			s, err = parseStep(line)
			h.Steps = append(h.Steps, s)
		}
		if err != nil {
			return h, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	if h.Setup.Name == "" {
		return h, errors.New("the history is empty")
	}
	return h, nil
}

func (h *History) parseSetup(line string) error {
	line, h.Check = strings.CutSuffix(line, " check")
	line, h.Freeze = strings.CutSuffix(line, " freeze")
	line, h.Waits = strings.CutSuffix(line, " wait")
	i := slices.IndexFunc(allSetups, func(s Setup) bool { return line == "setup "+s.Name })
	if i < 0 {
		return fmt.Errorf("%q names no setup; write setup NAME [wait] [freeze] [check]", line)
	}
	h.Setup = allSetups[i]
	return nil
}

func parseStep(line string) (s Step, err error) {
	if pause, rest, _ := strings.Cut(line, " "); strings.HasPrefix(pause, "+") {
		if s.After, err = time.ParseDuration(pause); err != nil {
			return s, err
		}
		line = rest
	}
	line, states, expects := strings.Cut(line, "=>")
	if expects {
		s.Expect = States{}
	}
	for word := range strings.FieldsSeq(states) {
		name, state, _ := strings.Cut(word, "=")
		s.Expect[name] = state
	}
	words := strings.Fields(line)
	for n := range words {
		s.Verb = strings.Join(words[:n+1], " ")
		s.Args = words[n+1:]
		if _, typed := commands[s.Verb]; typed || events[s.Verb] != nil {
			return s, nil
		}
	}
	return s, fmt.Errorf("unknown step %q", line)
}
