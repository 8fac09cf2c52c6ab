package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

func TestDemoEndsOnlyWhenEverythingIsFine(t *testing.T) {
	d := &demo{devices: make([]*demoDevice, 1)}
	for _, c := range []struct {
		verdict, finding string
		want             bool
	}{
		{"Everything is fine.", "", true},
		{"Everything is fine.", api.WarningDataUnsent, true},
		{"Everything is fine.", "standby_not_ready", false},
		{"1 service runs.", "", false},
	} {
		st := api.Status{Answer: api.Answer{Text: c.verdict}, Cluster: api.Cluster{Leader: "a"}, Locks: make([]api.Lock, 1)}
		if c.finding != "" {
			st.Findings = []api.Finding{{Code: c.finding}}
		}
		if got := d.hasRecovered(st); got != c.want {
			t.Errorf("%q with the finding %q: got %v, want %v", c.verdict, c.finding, got, c.want)
		}
	}
}

func TestDemoHasSocketsInALongPath(t *testing.T) {
	long := filepath.Join(t.TempDir(), strings.Repeat("x", 200))
	if err := os.Mkdir(long, 0o700); err != nil {
		t.Fatal(err)
	}
	dir, err := os.Open(long)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	listener, err := app.Listen(socketIn(dir, "s"), "")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if _, err := os.Stat(filepath.Join(long, "s")); err != nil {
		t.Errorf("the socket lies elsewhere: %v", err)
	}
}

func TestDemoReadsNoConfigurationOfThisMachine(t *testing.T) {
	a := &demoDevice{client: client.New("s")}
	cmd, err := a.command(t.Context(), "watch")
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(cmd.Env, "EDGERAFT_CONFIG="+os.DevNull) {
		t.Error("the command would read the default configuration file")
	}
}
