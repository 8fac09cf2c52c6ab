package runner

import (
	"os"
	"os/exec"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// Without CAP_KILL, root cannot signal a program that has changed its user, as OpenVPN does.
func TestLockIsKeptWhileAnUnkillableProcessLives(t *testing.T) {
	testenv.Root(t)
	testenv.Command(t, "setpriv", "util-linux")
	a := newAgent(t)
	a.briskTTL.Store(true)
	wrapper := exec.Command("setpriv", "--bounding-set=-kill", "--inh-caps=-kill", os.Args[0],
		"setpriv", "--reuid=65534", "sh", "-c", "echo; read line")
	wrapper.Env = append(os.Environ(), envWrapper+"="+a.client.Socket())
	input, err := wrapper.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer input.Close()
	output, err := wrapper.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := wrapper.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := output.Read(make([]byte, 1)); err != nil {
		t.Fatalf("the program did not start: %v", err)
	}
	a.lost.Store(true)
	for range 10 { // failed renewals, which together take twice as long as killTimeout
		select {
		case <-a.renewals:
		case <-a.releases:
			t.Fatal("the lock is released while the program lives")
		}
	}
	_ = input.Close()
	<-a.releases
	if err := wrapper.Wait(); err != nil {
		t.Error(err)
	}
}
