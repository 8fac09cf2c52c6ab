package compose

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/execwatch"
)

// typed returns the process of a command line, which may begin with variables.
func typed(dir, line string) execwatch.Process {
	p := execwatch.Process{Seen: time.Now(), Dir: dir, Args: strings.Fields(line)}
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
	p, web, db := sightings(t, `"depends_on":{"db":{}}`, "")
	p.spec.Compose = filepath.Join(top, "link/compose.yaml")
	web.ID = "db12345678"
	web.Names = []string{"/shop-web-1"}
	db.Names = []string{"/database"}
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
		{"shop", "docker compose --file " + service.ComposeFile("shop") + " --project-name shop stop", ""},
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
		{"shop", "docker compose rm -f", ""},
		{"", "docker rm -f database", "db"},
		{"", "docker rm database", ""},
		{"", "docker volume rm -f database", ""},
	} {
		var parts []string
		if command, matters := parseCommand(typed(filepath.Join(top, c.dir), c.line)); matters {
			parts = p.partsOf(command, []container{web.container, db.container})
		}
		if got := strings.Join(parts, " "); got != c.want {
			t.Errorf("%s in %q concerns %q, want %q", c.line, c.dir, got, c.want)
		}
	}
}
