package main

import (
	"flag"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/service"
)

func unwrapped(text string) string { return strings.Join(strings.Fields(text), " ") }

func helpOf(t *testing.T, line string) string {
	t.Helper()
	var stdout, stderr strings.Builder
	env := []string{"HOME=/home/pi"} // an ordinary user's defaults are below it
	if code := run(t.Context(), strings.Fields(line), nil, &stdout, &stderr, env); code != exitDone {
		t.Fatalf("%s: exit code %d: %s", line, code, &stderr)
	}
	return stdout.String()
}

func TestOverviewNamesEveryCommandOnOneScreen(t *testing.T) {
	overview := helpOf(t, "--help")
	if lines := strings.Count(overview, "\n"); lines > 23 { // the prompt takes the last of 24
		t.Errorf("%d lines:\n%s", lines, overview)
	}
	for _, c := range commands {
		listed := `(?m)(  |, )` + c.name + `(,|$)`
		if parent, word, ok := strings.Cut(c.name, " "); ok {
			listed = `(?m)(  |, )` + parent + ` ([a-z]+\|)*` + word + `(\||$)`
		}
		if c.name != "service" && !regexp.MustCompile(listed).MatchString(overview) {
			t.Errorf("%s is not in the overview", c.name)
		}
	}
}

func TestOverviewBeginsWithProposeAndWatch(t *testing.T) {
	beginning := regexp.MustCompile(`^.* propose .* watch .*\n\nUsage: .*\n\n.*  propose, watch,`)
	if overview := helpOf(t, "--help"); !beginning.MatchString(overview) {
		t.Errorf("the first sentence and the first commands are not about propose and watch:\n%s", overview)
	}
}

func TestHelpFitsItsWidth(t *testing.T) {
	topics := []string{"", "all"}
	for _, c := range commands {
		parent, _, _ := strings.Cut(c.name, " ")
		topics = append(topics, parent, c.name)
	}
	for _, topic := range slices.Compact(topics) {
		for line := range strings.SplitSeq(helpOf(t, "help "+topic), "\n") {
			if utf8.RuneCountInString(line) > 100 {
				t.Errorf("help %s: %s", topic, line)
			}
		}
	}
}

func TestHelpOfAParentListsItsSubcommands(t *testing.T) {
	for _, c := range commands {
		if parent, word, ok := strings.Cut(c.name, " "); ok {
			if got := helpOf(t, parent+" --help"); !strings.Contains(got, "\n  "+word+" ") {
				t.Errorf("%s is missing:\n%s", c.name, got)
			}
		}
	}
}

func TestHelpHasTrueDefaults(t *testing.T) {
	ttl := duration(time.Duration(lock.DefaultTTL) * time.Millisecond)
	maxLoss := duration(service.DefaultMaxLoss)
	for _, c := range []struct{ command, want string }{
		{"get", "--timeout TIME (default 30s)"},
		{"data export", "--timeout TIME (default 6h)"},
		{"service add", "--timeout TIME (default 15m)"},
		{"members remove", "TIME (default 7d)"},
		{"lock", "Usage: edgeraft lock [flags] NAME -- COMMAND..."},
		{"lock", "without the lock (default: never) "},
		{"lock", "expires (default " + ttl.String() + ","},
		{"lock", "may not take over (default " + maxLoss.String() + ") "},
	} {
		if got := unwrapped(helpOf(t, c.command+" --help")); !strings.Contains(got, c.want) {
			t.Errorf("the help of %s lacks %q: %s", c.command, c.want, got)
		}
	}
}

// A default can be typed as the help shows it.
func TestDurationsAreShownAsTheyAreRead(t *testing.T) {
	for i := range commands {
		flagsOf(&commands[i]).VisitAll(func(f *flag.Flag) {
			want, ok := f.Value.(*duration)
			if !ok || *want <= 0 {
				return
			}
			var got duration
			if err := got.Set(f.DefValue); err != nil || got != *want {
				t.Errorf("%s --%s %s: %v, %v", commands[i].name, f.Name, f.DefValue, time.Duration(got), err)
			}
		})
	}
}

func TestMistypedWordsGetAHint(t *testing.T) {
	for line, want := range map[string]string{
		"service stauts":         `did you mean "service status"?`,
		"service strat redis":    `did you mean "service start"?`,
		"service ad":             `did you mean "service add"?`,
		"service list":           `did you mean "service status"?`,
		"service redis":          "\"service redis\"\nedgeraft: service has: add, status,",
		"help service stauts":    `did you mean "service status"?`,
		"locks mvoe boiler":      `did you mean "locks move"?`,
		"servcie status":         `did you mean "service"?`,
		"memebrs list":           `did you mean "members"?`,
		"logs redis":             `did you mean "service logs"?`,
		"log":                    "log has: verify, dump",
		"service add x --dat /x": "did you mean --data?",
	} {
		got := runLine(t, "", strings.Fields(line)...)
		if got.code != exitUsage || !strings.Contains(got.stderr, want) {
			t.Errorf("%s: %+v, want %s", line, got, want)
		}
	}
}

func TestOverviewLeadsNewcomersToInitAndJoin(t *testing.T) {
	steps := regexp.MustCompile(`(?s)New here\?.* init.* join.* service add`)
	if overview := helpOf(t, "--help"); !steps.MatchString(overview) {
		t.Errorf("a service needs a cluster first:\n%s", overview)
	}
}
