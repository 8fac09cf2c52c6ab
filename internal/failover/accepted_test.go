package failover

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/service"
)

func TestAcceptedFormat(t *testing.T) {
	spec := service.Spec{Name: "wiki", Units: []string{"postgresql@15-main.service"}, Files: []string{"/srv/wiki"}, Address: "10.0.0.5/24", Stopped: true, Version: 9}
	text, err := Accepted{Spec: spec, Agent: "/s", Follow: true}.Encode()
	const want = `{"format":1,"spec":{"name":"wiki","units":["postgresql@15-main.service"],"files":["/srv/wiki"],"address":"10.0.0.5/24"},"agent":"/s","follow":true}`
	if got := strings.Join(strings.Fields(string(text)), ""); got != want || err != nil {
		t.Errorf("%s, %v", got, err)
	}
}

func TestStoredDefinitionIsHidden(t *testing.T) {
	root := Root(t.TempDir())
	path := root.Path(AcceptedFile("wiki"))
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o600), os.Chmod(path, 0o644), root.HideAccepted("wiki")); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
}
