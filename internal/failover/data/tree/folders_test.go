package tree

import (
	"os"
	"testing"
	"time"
)

func TestLaterFilesDoNotFillAFolder(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/stock", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	f, err := Open(Layout{Dirs: []string{dir}})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for after, want := range map[time.Duration]bool{-time.Second: false, time.Second: true} {
		if got, err := f.FilledBefore(t.Context(), "0", madeAt(dir+"/stock").Add(after)); err != nil || got != want {
			t.Errorf("%v after the file: %v, %v", after, got, err)
		}
	}
}
