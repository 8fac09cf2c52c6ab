package systemd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// newestCompose is where scripts/test-deps.sh installs the Compose of conda-forge.
const newestCompose = "/opt/edgeraft-tests/docker-compose/bin/docker-compose"

// localCompose takes precedence over Debian's plugin. Without it, a machine is back at Compose 2.
const localCompose = "/usr/local/lib/docker/cli-plugins/docker-compose"

// containerdStore also allows a registry on the first device.
const containerdStore = `{"features": {"containerd-snapshotter": true}, "insecure-registries": ["10.77.0.1:5000"]}`

// NewContainerdSite has Docker as a new installation has it: with the containerd image store and the newest Compose.
func NewContainerdSite(t testing.TB) *Site {
	t.Helper()
	NeedSystemd(t)
	if _, err := os.Stat(newestCompose); err != nil {
		testenv.Skip(t, "the newest Compose is not installed; run scripts/test-deps.sh")
	}
	s := NewCustomSite(t, Newest, "", useContainerdStore)
	s.OnAll(installNewestCompose)
	s.shareBusybox()
	t.Log(s.Machines[0].Says("docker compose version && docker info -f '{{.ServerVersion}} {{.DriverStatus}}'", "io.containerd.snapshotter"))
	return s
}

const installNewestCompose = "mkdir -p $(dirname " + localCompose + ") && ln -s " + newestCompose + " " + localCompose

// useContainerdStore gives containerd a data folder that is no overlay.
func useContainerdStore(m *Machine) {
	for _, sub := range []string{"containerd", "upper/etc/docker"} {
		if err := os.Mkdir(filepath.Join(m.Dir, sub), 0o755); err != nil {
			m.T.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(m.Dir, "upper/etc/docker/daemon.json"), []byte(containerdStore), 0o644); err != nil {
		m.T.Fatal(err)
	}
	m.Command.Args = append(m.Command.Args, "--bind="+filepath.Join(m.Dir, "containerd")+":/var/lib/containerd", "--bind-ro="+newestCompose)
}

// shareBusybox gives all devices one build of lab/busybox. This store would rank them by the seconds of their imports.
func (s *Site) shareBusybox() {
	one := s.Machines[0]
	one.Says("docker save --output /var/lib/containerd/busybox.tar lab/busybox")
	for _, m := range s.Machines[1:] {
		m.Put(filepath.Join(one.Dir, "containerd/busybox.tar"), "/root/busybox.tar")
		m.Says("docker rmi lab/busybox && docker load --input /root/busybox.tar")
	}
}
