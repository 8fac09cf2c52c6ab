package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// The agent's database and key must never be copied to other devices, whichever option names them.
func TestFoldersOfTheAgentAreRefused(t *testing.T) {
	card := testenv.ShortDir(t)
	dataDir := filepath.Join(card, "agent")
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Mkdir(dataDir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(dataDir, link); err != nil {
		t.Fatal(err)
	}
	env := []string{"EDGERAFT_DATA_DIR=" + dataDir, "EDGERAFT_SOCKET=" + filepath.Join(card, "s")}
	for _, folder := range []string{dataDir, card, link} {
		for _, args := range [][]string{
			{"lock", "--try", "--data", folder, "x", "--", "true"},
			{"sync", folder},
		} {
			if got := runWith(t, env, "", args...); got.code != exitUsage || !strings.Contains(got.stderr, "belongs to this device") {
				t.Errorf("%q: %+v", args, got)
			}
		}
	}
}
