package store

import (
	"os"
	"testing"
)

func TestDailyEditsDoNotPileUp(t *testing.T) {
	a := newAuthor(t, "settings", "updated")
	a.handOver()
	a.edit("settings")
	a.repair("settings")
	for day := range 40 {
		check(t, os.WriteFile(a.folders.Abs("0/updated/file"), blockOf(byte(day+1)), 0o644))
		a.repair("updated")
	}
	kept := 0
	for _, p := range a.states.List() {
		if p.Kept {
			kept++
		}
	}
	if kept != 16 {
		t.Errorf("%d states are kept: %+v", kept, a.states.List())
	}
	if len(a.reasonsOf("settings", 'e')) == 0 {
		t.Error("the edits of a job have pushed out that of a person")
	}
}
