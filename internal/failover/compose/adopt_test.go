package compose

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
)

// made returns a running container that Compose has made in /srv/a.
func made(project, part, files string) container {
	return container{State: "running", Names: []string{"/" + project + "-" + part}, Labels: map[string]string{
		labelProject: project, labelPart: part, labelFiles: files, labelDirectory: "/srv/a",
	}}
}

func TestLaunchComesFromTheLabels(t *testing.T) {
	const file = "/srv/a/compose.yaml"
	stopped := made("old", "web", file)
	stopped.State = "exited"
	withEnv := made("a", "web", file)
	withEnv.Labels[labelEnvFiles] = "/srv/prod.env"
	for what, c := range map[string]struct {
		all  []container
		want api.ComposeProject
	}{
		"nothing runs":          {[]container{made("b", "web", "/srv/b/compose.yaml")}, api.ComposeProject{}},
		"-p":                    {[]container{stopped, made("shop", "web", file)}, api.ComposeProject{Name: "shop"}},
		"a stopped project":     {[]container{stopped}, api.ComposeProject{Name: "old"}},
		"--env-file":            {[]container{withEnv}, api.ComposeProject{Name: "a", EnvFiles: []string{"/srv/prod.env"}}},
		"docker-compose 1":      {[]container{made("a", "web", "compose.yaml")}, api.ComposeProject{Name: "a"}},
		"a second file, lately": {[]container{made("a", "web", file), made("a", "db", file+",/srv/db.yaml")}, api.ComposeProject{Name: "a", Files: []string{file, "/srv/db.yaml"}}},
	} {
		if got, err := launchOf(service.Spec{Compose: file}, c.all); err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, %v", what, got, err)
		}
	}
	twins := []container{made("prod", "web", file), made("test", "web", file)}
	if _, err := launchOf(service.Spec{Compose: file}, twins); err == nil || !strings.Contains(err.Error(), nameVariable) {
		t.Errorf("two projects from one file: %v", err)
	}
	t.Setenv(nameVariable, "test")
	if got, err := launchOf(service.Spec{Compose: file}, twins); err != nil || got.Name != "test" {
		t.Errorf("a chosen project: %+v, %v", got, err)
	}
}

func TestEnvFileNamesTheFiles(t *testing.T) {
	dir := t.TempDir()
	for _, text := range []string{"COMPOSE_FILE=compose.yaml:db.yaml", "A=1\r\nexport COMPOSE_FILE = \"./compose.yaml:db.yaml\" # both\r\n"} {
		if err := os.WriteFile(filepath.Join(dir, ".env"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := filesOfEnv(dir + "/compose.yaml"); !slices.Equal(got, []string{dir + "/compose.yaml", dir + "/db.yaml"}) {
			t.Errorf("%q: %v", text, got)
		}
		if got := filesOfEnv(dir + "/other.yaml"); got != nil {
			t.Errorf("%q counts for another file: %v", text, got)
		}
	}
}

const resolvedNotes = `{"name":"a","volumes":{"db":{"name":"a_db"}},
	"secrets":{"pw":{"environment":"PW","labels":{"edgeraft.value":"a$$b"}},"key":{"file":"/srv/a/key"}},
	"services":{"web":{"environment":{"PRICE":"5$$","PATH":"/bin","FROM_SHELL":null},"ports":[{"published":"81","target":80},{"target":77}],
		"secrets":[{"source":"pw"},{"source":"key"}],
		"volumes":[{"type":"volume","source":"db","target":"/db/"},{"type":"volume","target":"/anonymous"},{"type":"bind","source":"/srv/a/site","target":"/srv"}]}}}`

func notes(t *testing.T) *Project {
	p, err := New(service.Spec{Name: "notes", Compose: "/srv/a/compose.yaml"}, []byte(resolvedNotes))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestContainerInTheTermsOfItsFile(t *testing.T) {
	p := notes(t)
	base := runConfig{User: "www", Env: []string{"PATH=/bin", "LANG=C"}, Cmd: []string{"serve"}}
	row := `{"Labels":{"com.docker.compose.service":"web"},"Mounts":[{"Type":"volume","Name":"a_db","Destination":"/db"},
		{"Type":"volume","Name":"` + strings.Repeat("0f", 32) + `","Destination":"/anonymous"},{"Type":"tmpfs","Destination":"/tmp"},
		{"Type":"bind","Source":"/srv/a/site","Destination":"/srv"},{"Type":"bind","Source":"/srv/a/key","Destination":"/run/secrets/key"}]}`
	const inspected = `{"Config":{"User":"www","Env":["PRICE=5$","PATH=/bin","LANG=C","FROM_SHELL"],"Cmd":["serve"]},
		"HostConfig":{"PortBindings":{"80/tcp":[{"HostPort":"81"}],"77/tcp":[{"HostPort":""}]}}}`
	for says, edit := range map[string][2]string{
		"":                              {"", ""},
		"the variable FROM_SHELL":       {`"FROM_SHELL"`, `"FROM_SHELL=1"`},
		"the variable PRICE":            {"5$", "6$"},
		"the option ports":              {`"81"`, `"82"`},
		"the option command":            {`"serve"`, `"debug"`},
		"runs as root":                  {`"www"`, `"root"`},
		"has the volume shop_db at /db": {"a_db", "shop_db"},
		"has /home/pi/site at /srv":     {"/srv/a/site", "/home/pi/site"},
	} {
		var c container
		var d details
		for text, value := range map[string]any{row: &c, inspected: &d} {
			if err := json.Unmarshal([]byte(strings.Replace(text, edit[0], edit[1], 1)), value); err != nil {
				t.Fatal(err)
			}
		}
		got := profile.Adopt(p.describe("web"), describeRunning(c, d, base, p.config.Services["web"]))
		if len(got) != min(len(says), 1) || !strings.Contains(got.Summary(), says) {
			t.Errorf("want %q, got %v", says, got)
		}
	}
}

func TestOutsidersAreNamed(t *testing.T) {
	ended := made("a", "former", "/srv/a/compose.yaml")
	ended.State = "exited"
	got := notes(t).outsiders([]container{
		made("a", "web", "/srv/a/compose.yaml"), ended, made("b", "web", "/srv/b/compose.yaml"),
		made("a", "wiki", "/srv/a/wiki.yml"), made("shop", "web", "/srv/a/compose.yaml"),
	})
	if len(got) != 2 || got[0].Subject != "a-wiki" || got[1].Subject != "shop" {
		t.Error(got)
	}
}

func TestSecretFromAVariableReachesTheStart(t *testing.T) {
	c := notes(t).config
	if got := string(c.askForValues()); got != `{"secrets":{"pw":{"labels":{"edgeraft.value":"${PW}"}}}}` {
		t.Error(got)
	}
	if got := c.variables(); !slices.Equal(got, []string{"PW=a$b"}) {
		t.Error(got)
	}
}

func TestOnlyPulledImagesHaveAnAge(t *testing.T) {
	i := image{ID: "sha256:11", Created: "1970-01-01T00:01:00.5Z"}
	if got := i.program("host:5000/app:2"); got != (profile.Program{Name: "host:5000/app", Tag: "2"}) {
		t.Errorf("%+v", got)
	}
	i.RepoDigests = []string{"app@sha256:22"}
	if got := i.program("app:2@sha256:22"); got != (profile.Program{Name: "app", Tag: "2", Digest: "22", Built: 60}) {
		t.Errorf("%+v", got)
	}
}

func TestSilentDockerdIsNoSignOfAnEmptyContainer(t *testing.T) {
	p := notes(t)
	all := []container{made("a", "web", "/srv/a/compose.yaml")}
	silent, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := p.addedFiles(silent, "web", all); err == nil || !strings.Contains(err.Error(), "--accept a-web") {
		t.Errorf("without an answer: %v", err)
	}
	p.spec.Meant = []string{"a-web"}
	if _, err := p.addedFiles(silent, "web", all); err != nil {
		t.Errorf("accepted: %v", err)
	}
}
