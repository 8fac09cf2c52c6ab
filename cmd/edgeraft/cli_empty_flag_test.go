package main

import (
	"strings"
	"testing"
)

func TestAnUnsetVariableDoesNotDropAFlag(t *testing.T) {
	for _, line := range [][]string{
		{"put", "--ttl", "", "k", "v"},
		{"data", "export", "--at", "", "ha", "-"},
		{"watch", "--cluster-id", "", "--from", "7", "--give-up", "1ms"},
	} {
		got := runLine(t, "", append(line, "--socket="+t.TempDir()+"/socket")...)
		if got.code != exitUsage || !strings.Contains(got.stderr, "it is empty") {
			t.Errorf("%q: %+v", line, got)
		}
	}
}
