package main

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/seal"
)

// A terminal is asked for the invitation, and does not show it.
func TestJoinAsksForTheInvitation(t *testing.T) {
	key := seal.NewKey().Text()
	for typed, code := range map[string]int{
		key + "\n": exitDone, "\x03": exitNo, key + "\x03": exitNo, "\n": exitUsage,
		"Invitation: " + key[:30] + "\r\n" + key[30:] + "\n": exitDone, key[:30] + "\n\n": exitUsage,
	} {
		agent := serveFake(t, "", answers(fakeAnswers))
		p := onTerminal(t, []string{"EDGERAFT_SOCKET=" + agent.socket}, "join")
		p.await("it is not shown): ")
		p.keys(typed)
		if got := p.end(); got != code || strings.Contains(p.screen(), key[:12]) {
			t.Errorf("%q: exit code %d, want %d: %s", typed, got, code, p.screen())
		}
		if joined := carriedOut(agent, `POST /v1/join {"key":"`+key+`"}`); joined != (code == exitDone) {
			t.Errorf("%q: joined is %v", typed, joined)
		}
	}
}
