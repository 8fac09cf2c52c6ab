package sqlite

import (
	"os"
	"path/filepath"
	"testing"
)

func TestWriteWakesAndCounts(t *testing.T) {
	create := func(name string) *os.File {
		file, err := os.Create(filepath.Join(t.TempDir(), name))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = file.Close() })
		return file
	}
	db := create("db")
	wal := create("db-wal")
	var g Group
	defer g.Close()
	w, err := g.add(db, wal)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []*os.File{wal, db, wal} {
		if _, err := file.WriteString("x"); err != nil {
			t.Fatal(err)
		}
		<-w.changed
	}
	if got, want := g.writesOf(w), (writes{wal: 2, database: 1, walAtDatabase: 1, unclosed: true}); got != want {
		t.Errorf("the writes are %+v, want %+v", got, want)
	}
	if _, err := g.add(db, create("other-wal")); err == nil {
		t.Error("two Followers share the events of one file")
	}
}
