package filesync

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// storeCopyOfLock stores a folder with one file, in the form of --files.
func storeCopyOfLock(t *testing.T, cluster *fake, name string, format int) {
	t.Helper()
	chunks := map[string][]byte{}
	files := tree{
		"sub":     {Dir: true, Mode: 0o750, Owner: "root", Group: "root"},
		"sub/key": {Mode: 0o600, Owner: "root", Group: "root", Size: 6, Chunks: addChunks(chunks, []byte("secret"))},
	}
	encoded, err := json.Marshal(files)
	if err != nil {
		t.Fatal(err)
	}
	v := version{Format: format, ID: "1", Device: "attic", Dir: "/srv/zigbee", Tree: addChunks(chunks, encoded)}
	if _, err := newStore(cluster, kindLock, name).write(t.Context(), head{version: v, tree: files}, chunks); err != nil {
		t.Fatal(err)
	}
}

func TestExportOfAnIncompleteCopyFailsAfterWritingIt(t *testing.T) {
	cluster := newFake()
	storeCopyOfLock(t, cluster, "zigbee", formatIncomplete)
	dir := t.TempDir()
	err := Export(t.Context(), cluster, "zigbee", dir, t.Logf)
	if err == nil || !strings.Contains(err.Error(), `only the device "attic" has them, in "/srv/zigbee"`) {
		t.Errorf("the export ends with %v", err)
	}
	if got, err := os.ReadFile(filepath.Join(dir, "sub/key")); string(got) != "secret" {
		t.Errorf("the file has %q: %v", got, err)
	}
}

func TestExportOverwritesNothing(t *testing.T) {
	cluster := newFake()
	storeCopyOfLock(t, cluster, "zigbee", format)
	dir := t.TempDir()
	mine := filepath.Join(dir, "sub")
	if err := os.WriteFile(mine, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Export(t.Context(), cluster, "zigbee", dir, t.Logf); err == nil || !strings.Contains(err.Error(), "is not empty") {
		t.Errorf("the export ends with %v", err)
	}
	if got, err := os.ReadFile(mine); string(got) != "mine" {
		t.Errorf("the file has %q: %v", got, err)
	}
}

func TestExportOfAnUnknownNameMakesNoFolder(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	if err := Export(t.Context(), newFake(), "zigbee", dir, t.Logf); !errors.Is(err, errNoCopyOfLock) {
		t.Errorf("the export ends with %v", err)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the folder was made")
	}
}

func TestExportNamesTheOtherFoldersOfItsLock(t *testing.T) {
	cluster := newFake()
	for _, name := range []string{"zigbee", "zigbee:/srv/more", "zigbee2"} {
		storeCopyOfLock(t, cluster, name, format)
	}
	var notes strings.Builder
	log := func(format string, args ...any) { fmt.Fprintf(&notes, format+"\n", args...) }
	if err := Export(t.Context(), cluster, "zigbee", t.TempDir(), log); err != nil {
		t.Fatal(err)
	}
	if got := notes.String(); !strings.Contains(got, `under the name "zigbee:/srv/more"`) || strings.Contains(got, "zigbee2") {
		t.Errorf("the notes are %q", got)
	}
}
