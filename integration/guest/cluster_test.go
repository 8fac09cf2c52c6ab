package guest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// envRelease names the folder that scripts/release.sh has filled. Without it the test builds the package.
const envRelease = "EDGERAFT_TEST_RELEASE"

// debianPackage returns the file of edgeraft's package for an architecture.
func debianPackage(t *testing.T, arch string) string {
	t.Helper()
	dist := os.Getenv(envRelease)
	if dist == "" {
		dist = t.TempDir()
		build := exec.Command("../../scripts/package.sh", arch)
		build.Env = append(os.Environ(), "VERSION="+lab.NextVersion(t), "DIST="+dist)
		execute(t, build)
	}
	return filepath.Join(dist, "edgeraft_"+lab.NextVersion(t)+"-1_"+arch+".deb")
}

// nativeProgram builds edgeraft for this machine, with the flags of the other integration tests.
func nativeProgram(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "edgeraft")
	build := exec.Command("go", "build", "-trimpath", "-o", program, "../../cmd/edgeraft")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	execute(t, build)
	return program
}

// native is a device whose agent runs on this machine.
type native struct {
	t       *testing.T
	net     *lab.Network
	device  int
	program string
	env     []string
	agent   *client.Client
}

func startNative(t *testing.T, network *lab.Network, device int, program string) *native {
	t.Helper()
	dir := t.TempDir()
	socket := filepath.Join(dir, "socket")
	n := &native{t: t, net: network, device: device, program: program, agent: client.New(socket)}
	n.env = []string{"EDGERAFT_SOCKET=" + socket, "EDGERAFT_DATA_DIR=" + filepath.Join(dir, "data")}
	n.start("run", "--name", n.String())
	lab.Eventually(t, "the agent answers", patience, func() error {
		_, err := n.AskStatus()
		return err
	})
	return n
}

func (n *native) String() string { return clustertest.Name(n.device) }

func (n *native) AskStatus() (api.Status, error) { return clustertest.Status(n.agent, 10*time.Second) }

// start runs edgeraft until the end of the test.
func (n *native) start(args ...string) {
	n.t.Helper()
	n.net.Start(n.device, lab.Command{Name: n.String() + ": " + args[0], Args: append([]string{n.program}, args...), Env: n.env})
}

func (n *native) Edgeraft(stdin string, args ...string) (string, error) {
	return n.try(stdin, n.program, args...)
}

// try runs a command on the device, and returns its standard output.
func (n *native) try(stdin, program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("ip", append([]string{"netns", "exec", n.net.Namespace(n.device), program}, args...)...)
	cmd.Env = append(os.Environ(), n.env...)
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", cmd, err, &stderr)
	}
	return string(out), nil
}

// awaitService waits until a service runs on the holder, and the standby is ready.
func (n *native) awaitService(name, holder, standby string) {
	n.t.Helper()
	last := ""
	lab.Eventually(n.t, fmt.Sprintf("%s runs on %s, and %s is ready", name, holder, standby), patience, func() error {
		status, err := n.AskStatus()
		if err != nil {
			return err
		}
		s, _ := service.Find(status.Services, name)
		state := fmt.Sprintf("%s on %s %s", s.State, s.DeviceName, s.Detail)
		for _, b := range s.Standbys {
			if s.State == api.ServiceRunning && s.DeviceName == holder && b.DeviceName == standby && b.Ready {
				return nil
			}
			state += fmt.Sprintf("; %s: %s", b.DeviceName, b.Reason)
		}
		if state != last {
			n.t.Log(time.Now().Format(time.TimeOnly), state)
			last = state
		}
		return errors.New(state)
	})
}
