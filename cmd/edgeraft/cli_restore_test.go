package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/backup"
	"github.com/edgeraft/edgeraft/internal/config"
)

func TestRestoreAsksBeforeItReplacesAnything(t *testing.T) {
	agent := survivorAgent(t)
	for says, status := range map[string]api.Status{
		"water":                      {Queues: []api.Queue{{Name: "water", Waiting: 3}}},
		"the object bank":            {Objects: []api.Object{{Name: "bank"}}},
		"the synced folder /etc/app": {State: api.State{Keys: 1}},
	} {
		var out strings.Builder
		host := config.ThisHost([]string{"EDGERAFT_SOCKET=" + agent.socket, "EDGERAFT_CONFIG=" + os.DevNull, "HOME=" + t.TempDir()})
		inv := &invocation{stderr: &out, from: config.Source{Host: host}, timeout: dataTimeout}
		status.Cluster.ID = "c"
		err := inv.agreeToRestore(t.Context(), status, backup.Header{}, false)
		if err == nil || !strings.Contains(err.Error(), "asks first") || !strings.Contains(out.String(), says) {
			t.Errorf("%s: %v: %s", says, err, &out)
		}
	}
}

func TestRestoreSavesTheStateOrChangesNothing(t *testing.T) {
	dataDir, home := t.TempDir(), t.TempDir()
	file := filepath.Join(home, savedName)
	if err := os.WriteFile(file, backupOf(t, []byte("old state")), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, dataDir, stateHome, saved string }{
		{"in the data directory", dataDir, home, dataDir + "/before-restore/1.backup"},
		{"in the user's home", dataDir + "/none", home, home + "/edgeraft-before-restore/1.backup"},
		{"nowhere", dataDir + "/none", file, ""},
	} {
		a := survivorAgent(t)
		got := runWith(t, []string{"EDGERAFT_SOCKET=" + a.socket, "EDGERAFT_DATA_DIR=" + c.dataDir, "XDG_STATE_HOME=" + c.stateHome}, "", "restore", "--yes", file)
		saves := c.saved != ""
		if (got.code == exitDone) != saves || carriedOut(a, "POST /v1/restore") != saves {
			t.Fatalf("%s: %+v", c.name, got)
		}
		if !saves {
			continue
		}
		text, _ := os.ReadFile(c.saved)
		info, err := os.Stat(c.saved)
		if err != nil || info.Mode() != 0o600 || !bytes.Contains(text, []byte("present state")) || !strings.Contains(got.stderr, "edgeraft restore "+c.saved+"\n") {
			t.Errorf("%s: %v, %v, %+v", c.name, info, err, got)
		}
	}
}

func TestUndoFilesAreLimitedAndSpareTheSource(t *testing.T) {
	folder := t.TempDir()
	for range maxUndoFiles + 2 {
		if _, err := writeUndoFile(folder, nil, folder+"/1.backup"); err != nil {
			t.Fatal(err)
		}
	}
	if numbers, err := undoNumbers(folder); err != nil || len(numbers) != maxUndoFiles+1 || numbers[0] != 1 || numbers[1] != 3 {
		t.Errorf("%v, %v", numbers, err)
	}
}
