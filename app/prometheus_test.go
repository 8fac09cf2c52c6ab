package app

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

var metricName = regexp.MustCompile(`\b(edgeraft|process)_[a-z_]+`)

// The alert rules and the queries of the dashboard are valid, and use only metrics that there are.
func TestPrometheusFiles(t *testing.T) {
	testenv.Command(t, "promtool", "prometheus")
	const dir = "../docs/prometheus/"
	promtool := func(args ...string) {
		t.Helper()
		if out, err := exec.Command("promtool", args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v: %s", strings.Join(args, " "), err, out)
		}
	}
	promtool("check", "rules", dir+"alerts.yaml")
	promtool("test", "rules", dir+"alerts_test.yaml")

	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	text, err := os.ReadFile(dir + "dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &dashboard); err != nil || len(dashboard.Panels) == 0 {
		t.Fatalf("dashboard.json has %d panels: %v", len(dashboard.Panels), err)
	}
	// promtool checks queries only as parts of rules.
	rules := "groups:\n- name: dashboard\n  rules:\n"
	for i, p := range dashboard.Panels {
		for _, target := range p.Targets {
			rules += fmt.Sprintf("  - record: panel:%d\n    expr: %q\n", i, strings.ReplaceAll(target.Expr, "$__rate_interval", "5m"))
		}
	}
	path := filepath.Join(t.TempDir(), "rules.yaml")
	if err := os.WriteFile(path, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	promtool("check", "rules", path)

	alerts, err := os.ReadFile(dir + "alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	exposed := string(exposition(fullStatus()))
	for _, name := range metricName.FindAllString(rules+string(alerts), -1) {
		if !strings.Contains(exposed, "# TYPE "+name+" ") {
			t.Errorf("the agent has no metric %s", name)
		}
	}
}
