package diagnosis

import (
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/monitor/doctor"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// stoppedDevice returns a device on which no agent has ever run.
func stoppedDevice(t *testing.T) Device {
	c := config.Default(config.Host{})
	c.DataDir = testenv.ShortDir(t)
	c.KeyFile = filepath.Join(c.DataDir, "cluster.key")
	c.Socket = filepath.Join(c.DataDir, "s")
	return Device{Config: c, Timeout: time.Minute, ActAsOwner: func() error { return nil }}
}

func TestPipeInPlaceOfTheKey(t *testing.T) {
	d := stoppedDevice(t)
	if err := syscall.Mkfifo(d.Config.KeyFile, 0o600); err != nil {
		t.Fatal(err)
	}
	var found health.Offline
	d.checkFiles(t.Context(), &found)
	if !strings.Contains(found.Key, "not a regular file") {
		t.Errorf("got %q", found.Key)
	}
}

func TestAgentAnswers(t *testing.T) {
	d := stoppedDevice(t)
	socket, err := net.Listen("unix", d.Config.Socket)
	if err != nil {
		t.Fatal(err)
	}
	full := api.Finding{Code: "disk_full", Level: api.LevelLook, Text: "The disk is full.", Next: "df -h"}
	agent := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.Status{Answer: api.Answer{Level: api.LevelLook}, Findings: []api.Finding{full, {Code: "other"}}})
	})}
	go agent.Serve(socket)
	defer agent.Close()

	if first, answer := d.Diagnose(t.Context()).First(); first.Code != full.Code || !answer.NeedsPerson() {
		t.Errorf("the first finding is %+v, and the answer %+v", first, answer)
	}
	s, err := d.Subject(t.Context())
	if want := (doctor.Finding{Level: doctor.Error, Text: full.Text, Command: full.Next}); err != nil || s.Agent != want || s.Status == nil {
		t.Errorf("doctor gets %+v and the status %v: %v", s.Agent, s.Status, err)
	}
}

func TestBadConfig(t *testing.T) {
	first, answer := OfBadConfig("/etc/edgeraft/edgeraft.toml", errors.New("unknown key data_dri")).First()
	if !strings.Contains(first.Text+first.Detail, "data_dri") || !answer.NeedsPerson() {
		t.Errorf("the first finding is %+v, and the answer %+v", first, answer)
	}
}

func TestFilesOfStoppedAgent(t *testing.T) {
	d := stoppedDevice(t)
	var fresh health.Offline
	d.checkFiles(t.Context(), &fresh)
	if fresh.Storage != health.StorageFresh || fresh.Key != "" || fresh.Stopped != "" {
		t.Errorf("an empty data_dir: %+v", fresh)
	}
	for _, name := range []string{config.CopiedName, config.StoppedName, "cluster.key"} {
		if err := os.WriteFile(filepath.Join(d.Config.DataDir, name), []byte("text"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var marked health.Offline
	d.checkFiles(t.Context(), &marked)
	if marked.Storage != health.StorageCopied || marked.Key == "" || marked.Stopped != "text" {
		t.Errorf("a copy with a damaged key: %+v", marked)
	}

	d.ActAsOwner = func() error { return errors.New("refused") }
	var refused health.Offline
	d.checkFiles(t.Context(), &refused)
	if refused.StorageText != "refused" || refused.Stopped != "" {
		t.Errorf("without the rights of the agent: %+v", refused)
	}
}
