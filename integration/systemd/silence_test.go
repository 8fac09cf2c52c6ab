package systemd

import (
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// addSender adds a service that sends its token to the client device. It closes each connection after two
// seconds, as a client does after a timeout. So at the end of its lease the kernel has data of a socket that no
// Process has any more.
func (s *Site) addSender(options string) *lab.Tokens {
	s.T.Helper()
	tokens := s.Net.ReceiveTokens(clientDevice, lab.DropGone)
	for _, m := range s.Machines {
		m.Write("/usr/local/bin/sender", s.Net.SendToken(clientDevice))
		m.Write("/etc/systemd/system/sender.service", "[Service]\nExecStart=/bin/sh -c 'while :; do timeout 2 bash /usr/local/bin/sender; sleep 0.1; done'\n")
	}
	s.Machines[0].Says("systemctl daemon-reload; edgeraft service add sender "+options, "runs here")
	s.On(s.Machines[1:], "systemctl daemon-reload; edgeraft service add sender")
	return tokens
}

// failOver cuts the holder of the sender off until its successor sends, and then waits until the client has
// no connection to it any more.
func (s *Site) failOver(tokens *lab.Tokens) {
	s.T.Helper()
	holder := s.Holder("sender")
	old := s.AwaitState(holder, "sender", "has a token", func(found api.Service) bool { return found.Token != 0 }).Token
	s.awaitToken(tokens, old)
	s.Net.Isolate(holder.Number)
	s.awaitToken(tokens, old+1)
	s.Net.Heal()
	lab.Eventually(s.T, "the old connections end", SiteTime, func() error {
		if tokens.Outdated() > 0 {
			return Paced(fmt.Errorf("%d are open", tokens.Outdated()))
		}
		return nil
	})
}

func (s *Site) awaitToken(tokens *lab.Tokens, least uint64) {
	s.T.Helper()
	lab.Eventually(s.T, fmt.Sprint("the client gets the token ", least), SiteTime, func() error {
		if tokens.Newest() < least {
			return fmt.Errorf("it has %d", tokens.Newest())
		}
		return nil
	})
}

// The supervisor may not load BPF programs, though doctor could.
func TestMissingGateIsReported(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Newest)
	m := s.Machines[0]
	m.Says("mkdir /etc/systemd/system/edgeraft-service@.service.d")
	m.Write("/etc/systemd/system/edgeraft-service@.service.d/bpf.conf", "[Service]\nSystemCallFilter=~bpf:EPERM\n")
	m.Write("/etc/systemd/system/idle.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	m.Says("systemctl daemon-reload; edgeraft service add idle", "runs here")
	m.Says("edgeraft doctor --json; true", "their packets are not dropped (idle: it has no packet gate)")
	s.Machines[1].Soon("edgeraft status; true", "idle on "+m.Name()+": it has no packet gate")
}

func TestFencedServiceIsSilent(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Newest)
	tokens := s.addSender("")
	s.Machines[0].Says("edgeraft doctor --json; true", "their packets are dropped, and their connections are reset")
	s.failOver(tokens)
	if late := tokens.Late(); late > 0 {
		t.Errorf("%d messages of the fenced service arrived after those of its successor", late)
	}
}
