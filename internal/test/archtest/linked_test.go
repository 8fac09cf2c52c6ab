package archtest

import (
	"os/exec"
	"strings"
	"testing"
)

// notLinked are modules for tests that the program must not include.
var notLinked = []string{"github.com/mochi-mqtt", "github.com/gorilla", "github.com/hanwen/go-fuse", "github.com/anishathalye/porcupine", "go.uber.org/goleak", module + "/raft/rafttest", module + "/internal/test/testenv", module + "/integration/browser"}

// linked returns the packages that one of this module compiles in, one a line. It must find the known one.
func linked(t *testing.T, dir, known string) string {
	t.Helper()
	out, err := exec.Command("go", "list", "-deps", module+"/"+dir).Output()
	if err != nil {
		t.Fatalf("list the packages of %s: %v", dir, err)
	}
	if !strings.Contains(string(out), known+"\n") {
		t.Errorf("the list lacks %s, which %s surely has", known, dir)
	}
	return string(out)
}

// The released program includes no packages for tests.
func TestNothingForTestsIsShipped(t *testing.T) {
	for line := range strings.Lines(linked(t, "cmd/edgeraft", "github.com/eclipse/paho.golang/paho")) {
		for _, not := range notLinked {
			if strings.HasPrefix(line, not) {
				t.Errorf("the program holds %s", line)
			}
		}
	}
}

// A program that embeds the agent compiles no failover, also not by way of doctor or diagnosis.
func TestAgentLinksNoFailover(t *testing.T) {
	for name := range strings.FieldsSeq(linked(t, "agent", module+"/internal/service/catalog")) {
		if within(name, module+"/"+failoverDir) {
			t.Errorf("package agent compiles %s", name)
		}
	}
}
