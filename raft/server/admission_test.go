package server

import (
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

func TestAnApplicantKeepsItsName(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := startWith(t, 1, func(w *world) { w.manualJoin = true })
		defer w.haltAll()
		late := &device{id: testID(1), card: &card{}}
		w.devices = append(w.devices, late)
		w.boot(late, nil)
		w.eventually("it is refused", func() bool { return w.status(late).JoinReason != "" })
		err := w.leader().ChangeMember(t.Context(), raft.Change{Kind: raft.AddLearner, ID: late.id})
		if m, _ := w.status(w.leader()).Config.Member(late.id); err != nil || m.Name != late.cfg.Name {
			t.Errorf("it is called %q: %v", m.Name, err)
		}
	})
}
