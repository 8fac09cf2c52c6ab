package systemd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// engine runs containers with podman, on a device of the network.
type engine struct {
	t   testing.TB
	net string // the network namespace of the device
	env []string
}

// newEngine returns an engine with its own images, containers and volumes.
func newEngine(t testing.TB, net string) *engine {
	t.Helper()
	lab.NeedCommand(t, "podman", "podman")
	lab.NeedCommand(t, "runc", "runc")
	dir := t.TempDir()
	e := &engine{t: t, net: net, env: append(os.Environ(), "CONTAINERS_CONF="+dir+"/engine.conf", "CONTAINERS_STORAGE_CONF="+dir+"/storage.conf")}
	// The limits are low, because a test machine may not let root raise them. The storage driver vfs
	// mounts nothing.
	for name, text := range map[string]string{
		"engine.conf": `[containers]
default_ulimits = ["nofile=1024:4096", "nproc=1024:1024"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
tmp_dir = "` + dir + `/tmp"
`,
		"storage.conf": `[storage]
driver = "vfs"
graphroot = "` + dir + `/root"
runroot = "` + dir + `/run"
`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		e.must("podman rm --force --all --volumes --time 0")
		// The monitor of a container starts another podman, which may still write to dir.
		lab.Eventually(t, "all processes of podman have ended", settleTime, func() error {
			pids, err := exec.Command("ip", "netns", "pids", net).Output()
			if err == nil && len(pids) > 0 {
				err = fmt.Errorf("still running: %s", strings.Fields(string(pids)))
			}
			return err
		})
	})
	return e
}

// command prepares a command line.
func (e *engine) command(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "nsenter", "--net=/run/netns/"+e.net, "sh", "-c", line)
	cmd.Env = e.env
	return cmd
}

// must runs a command line and returns its standard output.
func (e *engine) must(line string) string {
	e.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), commandTime)
	defer cancel()
	var stderr strings.Builder
	cmd := e.command(ctx, line)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		e.t.Fatalf("%s: %v: %s", line, err, stderr.String())
	}
	return strings.TrimSpace(string(out))
}

// commandsOf returns the first block of commands after a heading of a page.
func commandsOf(t testing.TB, page, heading string) []string {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	_, block, _ := strings.Cut(section, "\n```\n")
	block, _, found := strings.Cut(block, "\n```\n")
	if !found {
		t.Fatalf("docs/%s has no commands after %q", page, heading)
	}
	return strings.Split(strings.ReplaceAll(block, "\\\n", ""), "\n")
}

// TestReleasedFiles makes a cluster from the files of a release, with the commands of the
// documentation. One device has the package, one the archive, and one the container image.
func TestReleasedFiles(t *testing.T) {
	dist := os.Getenv("EDGERAFT_TEST_RELEASE")
	if dist == "" {
		testenv.Skip(t, "it needs the files of a release; scripts/test.sh full makes them")
	}
	version := lab.NextVersion(t)
	NeedSystemd(t)
	net := lab.New(t, 3)
	e := newEngine(t, net.Namespace(3))
	image := filepath.Join(dist, "edgeraft_"+version+"_image.tar")
	e.checkPlatforms(image, dist)

	root := debianRoot(t, Oldest)
	machines := []*Machine{boot(t, net, root, 1), boot(t, net, root, 2)}
	machines[0].Put(filepath.Join(dist, "edgeraft_"+version+"-1_"+runtime.GOARCH+".deb"), "/root/edgeraft.deb")
	machines[0].must("dpkg", "--install", "/root/edgeraft.deb")
	machines[1].Put(filepath.Join(dist, "edgeraft_"+version+"_linux_"+runtime.GOARCH+".tar.gz"), "/root/edgeraft.tar.gz")
	machines[1].must("tar", "-C", "/root", "-xzf", "/root/edgeraft.tar.gz")
	for _, line := range commandsOf(t, "start/install.md", "Without apt") {
		machines[1].must("sh", "-c", "cd /root/edgeraft_* && "+line)
	}

	machines[0].must("edgeraft", "init")
	invitation := machines[0].must("edgeraft", "invite")
	clustertest.Join(t, machines[1], invitation)
	AwaitMembers(t, 2, machines)
	machines[0].must("edgeraft", "put", "color", "green")

	commands := commandsOf(t, "start/install.md", "In a container")
	if len(commands) != 5 || !strings.Contains(commands[4], "systemctl enable podman-restart") { // there is no systemd beside this container
		t.Fatalf("docs/start/install.md has the commands %q; the test knows five", commands)
	}
	for i := range commands { // the test has an own storage for root
		commands[i] = strings.TrimPrefix(commands[i], "sudo ")
	}
	load, run, join, status := commands[0], commands[1], commands[2], commands[3]
	e.must("cd " + dist + " && " + load)
	e.must(run)
	e.awaitOutput(status, "This device is new.")
	ctx, cancel := context.WithTimeout(t.Context(), commandTime)
	defer cancel()
	answerPrompt(t, e.command(ctx, onTerminal(join)), invitation)
	AwaitMembers(t, 3, machines)
	e.awaitOutput(status, "Everything is fine.")

	e.must("podman rm -f edgeraft") // as for an upgrade
	e.must(run)
	e.awaitOutput(status, "Everything is fine.")
	AwaitMembers(t, 3, machines) // a device with a new identity would be a fourth member
	if got := e.must("podman exec edgeraft edgeraft get color"); got != "green" {
		t.Errorf("the value in the container is %q", got)
	}
}

// awaitOutput repeats a command line until its output begins with a text.
func (e *engine) awaitOutput(line, want string) {
	e.t.Helper()
	lab.Eventually(e.t, line+" says "+want, settleTime, func() error {
		ctx, cancel := context.WithTimeout(e.t.Context(), commandTime)
		defer cancel()
		if out, err := e.command(ctx, line).CombinedOutput(); !strings.HasPrefix(string(out), want) {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// checkPlatforms checks that the image is complete, and that each platform has its own program.
func (e *engine) checkPlatforms(image, dist string) {
	e.t.Helper()
	lab.NeedCommand(e.t, "skopeo", "skopeo")
	e.must("skopeo copy --quiet --all oci-archive:" + image + " oci:" + e.t.TempDir()) // reads and verifies each part
	for target, platform := range map[string]string{"amd64": "--arch amd64", "arm64": "--arch arm64", "armv6": "--arch arm --variant v6"} {
		id := e.must("podman pull --quiet " + platform + " oci-archive:" + image)
		folder := e.must("podman image mount " + id)
		e.must("cmp " + folder + "/usr/bin/edgeraft " + dist + "/edgeraft-linux-" + target)
		e.must("podman image unmount " + id)
	}
}
