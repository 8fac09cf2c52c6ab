package replicated

import (
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// The answer may be that of an agent that has stopped since, or that had not yet replayed its log.
func TestAnswerFromBeforeANewStreamSettlesNothing(t *testing.T) {
	o := &Object{name: "o", life: t.Context(), moved: make(chan struct{})}
	o.handover = handover{turn: make(chan struct{}, 1), introduced: true, owed: true}
	o.machine.at = api.Position{Lineage: "first", Number: 3}
	o.machine.restoredAt = 3
	path := filepath.Join(testenv.ShortDir(t), "s")
	listener, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	agent := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.handover.startOver()
		_, _ = w.Write([]byte("{}"))
	})}}
	agent.Start()
	defer agent.Close()
	o.agent = client.New(path)
	if err := o.handOver(t.Context(), o.machine.at, true); err != nil {
		t.Fatal(err)
	}
	if !o.owesHandover() || o.handover.covers(o.machine.at) {
		t.Errorf("nothing is left for the agent of the new stream: %+v", o.handover)
	}
}
