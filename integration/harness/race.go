package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
)

// raceBinary builds the program with the race detector, once for all tests. Without -trimpath the
// build shares its compiled packages with go test -race.
var raceBinary = sync.OnceValues(func() (string, error) {
	binary := filepath.Join(BuildDir, "race", "edgeraft")
	build := exec.Command("go", "build", "-race", "-ldflags=-w", "-o", binary, "github.com/edgeraft/edgeraft/cmd/edgeraft")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the program with the race detector: %w\n%s", err, out)
	}
	return binary, nil
})

// DetectRaces makes agents start with the race detector, and fails the test if one of them reports
// a race. A binary that EDGERAFT_TEST_BINARY names is tested as it is.
func DetectRaces(agents ...*Agent) {
	if os.Getenv(EnvBinary) != "" {
		return
	}
	for _, a := range agents {
		binary, err := raceBinary()
		if err != nil {
			a.T.Fatal(err)
		}
		// The reports go to files, because an agent that is killed has no exit code to tell of them.
		dir := a.T.TempDir()
		a.program = []string{binary}
		a.Env = append(a.Env, fmt.Sprintf("GORACE=atexit_sleep_ms=0 log_path='%s/race'", dir))
		a.T.Cleanup(func() { a.reportRaces(dir) })
	}
}

func (a *Agent) reportRaces(dir string) {
	files, err := os.ReadDir(dir)
	if err != nil {
		a.T.Fatal(err)
	}
	for _, file := range files {
		report, err := os.ReadFile(filepath.Join(dir, file.Name()))
		if err != nil {
			a.T.Fatal(err)
		}
		a.T.Errorf("data race in %s:\n%s", a.Name(), report)
	}
}
