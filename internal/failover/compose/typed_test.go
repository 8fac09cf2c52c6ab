package compose

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/execwatch"
	"github.com/edgeraft/edgeraft/internal/service"
)

// typed returns the process of a command line, which may begin with variables.
func typed(dir, line string) execwatch.Process {
	p := execwatch.Process{Dir: dir, Args: strings.Fields(line)}
	for strings.Contains(p.Args[0], "=") {
		p.Env = append(p.Env, p.Args[0])
		p.Args = p.Args[1:]
	}
	return p
}

func TestPartsOfACommand(t *testing.T) {
	top := t.TempDir()
	for _, file := range []string{"shop/compose.yaml", "shop/data/page", "shop/tools/docker-compose.yml", "other/compose.yaml"} {
		path := filepath.Join(top, file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("shop", filepath.Join(top, "link")); err != nil {
		t.Fatal(err)
	}
	spec := service.Spec{Name: "shop", Compose: filepath.Join(top, "link/compose.yaml")}
	p, err := New(spec, []byte(`{"name":"shop","services":{"web":{"depends_on":{"db":{}}},"db":{}}}`))
	if err != nil {
		t.Fatal(err)
	}
	all := []container{
		{Names: []string{"/shop-web-2"}, Labels: map[string]string{labelPart: "web", labelNumber: "2"}},
		{ID: "db12345678", Names: []string{"/shop-web-1"}, Labels: map[string]string{labelPart: "web", labelNumber: "1"}},
		{Names: []string{"/database"}, Labels: map[string]string{labelPart: "db"}},
	}
	for _, c := range []struct{ dir, line, want string }{
		{"shop", "docker compose stop", "db web"},
		{"shop", "/usr/bin/docker-compose stop web", "web"},
		{"shop", "/usr/libexec/docker/cli-plugins/docker-compose compose stop -t 30 db", "db"},
		{"shop", "docker --log-level debug compose --profile all --env-file stop stop --timeout=3", "db web"},
		{"shop", "docker compose stop unknown", ""},
		{"shop", "docker compose --dry-run stop", ""},
		{"shop", "docker compose stop --help", ""},
		{"shop", "docker compose exec web stop", ""},
		{"shop", "docker compose --profile stop ps", ""},
		{"shop", "docker compose", ""},
		{"shop", "docker", ""},
		{"shop", "docker compose -p other stop", ""},
		{"shop", "docker compose -f ../other/compose.yaml stop", ""},
		{"shop", "docker compose --file " + failover.ComposeFile("shop") + " --project-name shop stop", ""},
		{"shop/data", "docker compose stop", "db web"},
		{"shop/tools", "docker compose stop", ""},
		{"other", "docker compose stop", ""},
		{"", "docker compose stop", ""},
		{"", "docker compose -pshop stop -t0", "db web"},
		{"", "COMPOSE_PROJECT_NAME=shop docker compose stop", "db web"},
		{"", "docker compose -f shop/compose.yaml -f=other/compose.yaml stop", "db web"},
		{"", "COMPOSE_FILE=shop/compose.yaml:extra.yaml docker compose stop", "db web"},
		{"", "docker compose --project-directory shop stop", "db web"},
		{"", "docker stop shop-web-1 -t 5 database", "db web"},
		{"", "docker container stop -s INT /database", "db"},
		{"", "docker stop shop-web-2", "web#2"},
		{"", "docker stop db12", "web"},
		{"shop", "docker stop db", ""},
		{"shop", "docker stop", ""},
		{"", "docker start database", "db"},
		{"", "docker logs database", ""},
		{"shop", "docker compose -f - stop", "db web"},
		{"shop", "docker compose down --rmi local", "db web"},
		{"shop", "docker compose start web", "db web"},
		{"shop", "docker compose restart web", "web"},
		{"shop", "docker compose up -d", ""},
		{"", "docker compose -f shop/compose.yaml rm -sf web", "web"},
		{"shop", "docker compose rm -f --stop", "db web"},
		{"shop", "docker compose rm -f", "db web"},
		{"", "docker rm -f database", "db"},
		{"", "docker rm database", ""},
		{"", "docker volume rm -f database", ""},
	} {
		var parts []string
		if command, matters := parseCommand(typed(filepath.Join(top, c.dir), c.line)); matters {
			parts = p.partsOf(command, all)
		}
		if got := strings.Join(parts, " "); got != c.want {
			t.Errorf("%s in %q concerns %q, want %q", c.line, c.dir, got, c.want)
		}
	}
}

func TestCommandThatFailsOrGoesElsewhereIsNone(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	for file, text := range map[string]string{
		"docker":                  "#!/bin/sh\necho db web debug -n, --new",
		"compose.yaml":            "",
		"far/.docker/config.json": `{"currentContext":"nas"}`,
		fmt.Sprintf("far/.docker/contexts/meta/%x/meta.json", sha256.Sum256([]byte("near"))): `{"Endpoints":{"docker":{"Host":"unix://` + engineSocket + `"}}}`,
	} {
		path := filepath.Join(dir, file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o700)); err != nil {
			t.Fatal(err)
		}
	}
	p, err := New(service.Spec{Name: "shop", Compose: dir + "/compose.yaml"}, []byte(`{"name":"shop","services":{"web":{},"db":{}}}`))
	if err != nil {
		t.Fatal(err)
	}
	for line, counts := range map[string]bool{
		"docker compose stop -- db":                                true,
		"docker compose stop db typo":                              false,
		"docker compose stop db debug":                             true,
		"docker compose -f compose.yaml -f more.yaml stop db more": true,
		"docker compose stop --typo db":                            false,
		"docker compose stop --new -n db":                          true,
		"docker -c nas compose stop":                               false,
		"docker -H unix:///other compose stop":                     false,
		"DOCKER_HOST=unix:///other docker compose stop":            false,
		"DOCKER_CONTEXT=nas docker compose stop":                   false,
		"HOME=far docker compose stop":                             false,
		"HOME=far docker --context default compose stop":           true,
		"HOME=far DOCKER_CONTEXT=near docker compose stop":         true,
	} {
		process := typed(dir, line)
		process.Env = append(process.Env, "HOME="+dir)
		command, _ := parseCommand(process)
		if parts := p.concerned(t.Context(), command); (len(parts) > 0) != counts {
			t.Errorf("%s concerns %q", line, parts)
		}
	}
}
