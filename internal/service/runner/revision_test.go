package runner

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestRepairEndsAFailure(t *testing.T) {
	revision := "7"
	o := Options{Revision: func() string { return revision }, Log: t.Logf, Reporter: &Reporter{interrupt: func() {}}}
	h := newHistory()
	h.revision = revision
	h.failed = true
	h.failures.note(0, "exit code 1")
	if o.noteRevision(h); !h.failures.failing || o.priority(t.Context(), h, 0) != "failed" {
		t.Error("an unchanged device has forgotten its failure")
	}
	revision = "8"
	if o.noteRevision(h); h.failures.failing || o.priority(t.Context(), h, 0) != "" || o.Reporter.State() != api.ProgramStandby {
		t.Errorf("after an upgrade: %+v", h)
	}
}

func TestDeviceThatDiffersGoesLast(t *testing.T) {
	o := Options{Prefer: "attic", Last: func() bool { return true }}
	if got := o.priority(t.Context(), newHistory(), maxClaim); got != "last" {
		t.Error(got)
	}
}
