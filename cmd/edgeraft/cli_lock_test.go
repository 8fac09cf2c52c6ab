package main

import (
	"net/http"
	"os"
	"strings"
	"testing"
)

// A device that does not have the command leaves the run to the others.
func TestOnceWithoutTheCommand(t *testing.T) {
	a := serveFake(t, "", func(http.ResponseWriter, *http.Request) {})
	for _, flag := range []string{"--every=1d", "--retry", "--until-healthy"} {
		if got := runLine(t, "", "once", "--socket="+a.socket, flag, "backup", "--", "/no/such/program"); got.code != 1 || strings.Contains(strings.Join(a.seen(), " "), "POST") {
			t.Errorf("%s: %+v; the agent got %q", flag, got, a.seen())
		}
	}
}

func TestLockRefusesToStartAContainer(t *testing.T) {
	a := serveFake(t, "", func(http.ResponseWriter, *http.Request) {})
	t.Chdir(t.TempDir())
	if err := os.WriteFile("start", []byte("#!/bin/sh\ndocker run zigbee\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, line := range [][]string{{"./start"}, {"sh", "start"}, {"docker", "run", "--rm", "zigbee"}, {"sh", "-c", "cd /srv && docker compose up"}} {
		got := runLine(t, "", append([]string{"lock", "--socket=" + a.socket, "--try", "zigbee", "--"}, line...)...)
		if got.code != 2 || !strings.Contains(got.stderr, "--compose FILE") || len(a.seen()) > 0 {
			t.Errorf("%q: %+v; the agent got %q", line, got, a.seen())
		}
	}
}
