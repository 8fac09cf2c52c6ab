package app

import (
	"sync"
	"time"
)

// refusalShownFor is how long the status shows a refusal, unless the same call succeeds before.
const refusalShownFor = 5 * time.Minute

// lastRefusal has the last call of a program that was refused for a reason that needs a person. The status shows the
// refusal, because workers, watches and presence just wait after such an answer, and nobody would see it.
type lastRefusal struct {
	mu      sync.Mutex
	subject string
	reason  string
	next    string
	at      time.Time
}

// note records the outcome of a call. A nil refusal clears an earlier refusal with the same subject. next is the
// command that tells more.
func (r *lastRefusal) note(subject string, refusal error, next string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if refusal != nil {
		r.subject = subject
		r.reason = refusal.Error()
		r.next = next
		r.at = time.Now()
	} else if r.subject == subject {
		r.reason = ""
	}
}

// Refusal returns why a program was recently refused a job, a session, a fenced write or a slot, and the command that
// tells more. reason is "" if there is no such refusal.
func (s *Server) Refusal() (reason, next string) {
	s.refused.mu.Lock()
	defer s.refused.mu.Unlock()
	if time.Since(s.refused.at) > refusalShownFor {
		return "", ""
	}
	return s.refused.reason, s.refused.next
}
