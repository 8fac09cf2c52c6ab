package compose

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// newestCompose is where scripts/test-deps.sh installs it. `config` needs no dockerd.
const newestCompose = "/opt/edgeraft-tests/docker-compose/bin/docker-compose"

func resolveWithNewest(t *testing.T, file string) []byte {
	t.Helper()
	testenv.Slow(t)
	if _, err := os.Stat(newestCompose); err != nil {
		testenv.Skip(t, "the newest Compose is not installed; run scripts/test-deps.sh")
	}
	spec := scriptedProject(t, 0, `until [ "$1" = compose ]; do shift; done; shift; exec `+newestCompose+` "$@"`)
	if err := os.WriteFile(spec.Compose, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	resolved, err := Resolve(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	return resolved
}

func fixture(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// storedUnder returns the accepted form of wide.yaml, from the output of an earlier Compose.
func storedUnder(t *testing.T, version string) []byte {
	t.Helper()
	project, err := decodeTree([]byte(fixture(t, "wide-"+version+".json")))
	if err != nil {
		t.Fatal(err)
	}
	mendMisprints(project)
	text, _ := json.Marshal(project)
	stored, err := confine(text, "")
	if err != nil {
		t.Fatal(err)
	}
	return stored
}

func TestANewComposeChangesNothing(t *testing.T) {
	now := resolveWithNewest(t, fixture(t, "wide.yaml"))
	for _, version := range []string{"2.26.0", "2.40.1"} {
		if stored := storedUnder(t, version); !Same(t.Context(), stored, now) {
			a, b, err := meanings(t.Context(), stored, now)
			t.Errorf("%s: %v\n%s\n%s", version, err, a, b)
		}
	}
}

func TestAnEditChangesTheMeaning(t *testing.T) {
	t.Setenv(nameVariable, "")
	stored := storedUnder(t, "2.40.1")
	for old, edited := range map[string]string{
		"entrypoint: []": "", ", scale: 0": "", `pre_start: "", `: "", ":ro,z": ":z", "$$HOME": "$$USER",
		"enable_ipv6: false": "enable_ipv6: true", "name: wide": "name: other",
	} {
		if Same(t.Context(), stored, resolveWithNewest(t, strings.Replace(fixture(t, "wide.yaml"), old, edited, 1))) {
			t.Errorf("%q is the same as %q", old, edited)
		}
	}
	if Same(t.Context(), nil, []byte("{")) {
		t.Error("two unreadable texts are the same")
	}
}

// A folder that is created in place of an unmounted disk would start the service on no data.
func TestStoredBindMountsSayWhetherTheyCreate(t *testing.T) {
	if text := resolveWithNewest(t, "services: {a: {image: a, volumes: [/a:/a]}}"); !strings.Contains(string(text), `"create_host_path": true`) {
		t.Errorf("Compose 5: %s", text)
	}
	text, err := Resolve(t.Context(), scriptedProject(t, 0, `echo '{"services":{"a":{"volumes":[{"bind":{"create_host_path":true}},{"bind":{}}]}}}'`))
	if !strings.Contains(string(text), `"create_host_path": false`) {
		t.Errorf("Compose 2: %s, %v", text, err)
	}
}
