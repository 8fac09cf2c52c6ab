package tree

import (
	"os"
	"testing"
)

func TestMarkTellsTheHoldersFolder(t *testing.T) {
	shared := t.TempDir()
	own := t.TempDir()
	for range 2 {
		if err := mark(shared, "kitchen"); err != nil {
			t.Fatal(err)
		}
	}
	if checkMarks([]string{own, shared}, "kitchen") == nil {
		t.Error("the holder's folder is accepted")
	}
	if err := checkMarks([]string{own, shared}, "attic"); err != nil {
		t.Error(err)
	}
	if err := (Layout{Dirs: []string{own}}).Mark("attic"); err != nil {
		t.Error(err)
	}
	if entries, _ := os.ReadDir(own); len(entries) > 0 {
		t.Error("a folder on a local disk is marked")
	}
}
