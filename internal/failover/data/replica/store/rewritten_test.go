package store

import (
	"os"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
)

// A database viewer that is closed just after a move makes a checkpoint, which keeps the size of the file.
func TestWriteWithinTheSecondOfTheLastOneIsAnEdit(t *testing.T) {
	a := newAuthor(t, "db")
	a.handOver()
	a.follow("db", 'j')
	check(t, a.Checkpoint(t.Context()))
	second := a.hashes.Get("0/db/file").Date().Truncate(time.Second)
	a.edit("db")
	check(t, os.Chtimes(a.folder+"/db/file", time.Time{}, second.Add(time.Second-1)))
	check(t, a.Verify(t.Context()))
	if a.Copy().Whole {
		t.Error("the program could start on the edited file")
	}
	a.repair("db")
	a.expectNoBlame()
	if reasons := a.reasonsOf("db", 'e'); !reasons[packstore.Edited] {
		t.Errorf("the edit is saved as %v", reasons)
	}
}
