package capture

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

const inNamespace = "CAPTURE_TEST_IN_NAMESPACE"

// The test runs in a user namespace, which has limits of its own.
func TestLackOfInotify(t *testing.T) {
	if os.Getenv(inNamespace) == "" {
		testenv.Root(t)
		root := []syscall.SysProcIDMap{{Size: 1}}
		cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), inNamespace+"=1")
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER, UidMappings: root, GidMappings: root}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	for _, limit := range []string{"instances", "watches"} {
		name := "/proc/sys/user/max_inotify_" + limit
		check(t, os.WriteFile(name, []byte("0"), 0))
		h := newHolder(t, t.TempDir())
		h.write("f", 0, 'a')
		_, captured := h.Capture(t.Context())
		for _, err := range []error{Probe(1), captured} {
			if err == nil || !strings.Contains(err.Error(), limit) {
				t.Fatalf("without %s: %v", limit, err)
			}
		}
		check(t, os.WriteFile(name, []byte("10"), 0))
		check(t, Probe(1))
		h.expect("f", 0, hashOf('a'))
	}
}
