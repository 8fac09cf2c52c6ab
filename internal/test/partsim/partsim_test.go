package partsim

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var (
	seeds   = flag.Uint64("seeds", 200, "the number of random histories")
	first   = flag.Uint64("first", 0, "the first seed")
	history = flag.String("history", "testdata/*.txt", "the files of the fixed histories")
)

func TestFixedHistories(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(*history)
	if len(files) == 0 {
		t.Fatal("no histories", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		h, err := Parse(string(text))
		if err != nil {
			t.Fatal(file, err)
		}
		var trace strings.Builder
		if err := Run(h, Options{Trace: &trace}).Err; err != nil {
			t.Errorf("%s: %v\n%s", file, err, &trace)
		}
	}
}

func TestRandomHistories(t *testing.T) {
	t.Parallel()
	used := map[string]int{}
	for seed := *first; seed < *first+*seeds; seed++ {
		outcome := Run(Random(seed), Options{})
		if outcome.Err != nil {
			small := Shrink(Random(seed), Options{})
			t.Fatalf("seed %d fails; save this, and give -history FILE for a trace:\n# %v\n%v", seed, Run(small, Options{}).Err, small)
		}
		for name := range outcome.Used {
			used[name]++
		}
	}
	for _, e := range Exceptions {
		t.Logf("%6d of %d histories use the exception %q", used[e.Name], *seeds, e.Name)
	}
}

func TestHistoriesSurviveTheirText(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		for _, h := range []History{Random(seed), Calm(seed)} {
			if again, err := Parse(h.String()); err != nil || again.String() != h.String() {
				t.Errorf("%v\nbecomes\n%v\n%v", h, again, err)
			}
		}
	}
	for _, text := range []string{"", "setup none", "setup web\ndance", "setup web\n+soon outage"} {
		if _, err := Parse(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
