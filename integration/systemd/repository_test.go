package systemd

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// repository is an apt repository that the client device serves, as docs/start/install.md says.
type repository struct {
	site *Site
	dir  string // stands for the clone
	sign string // the line of the manual that signs the packages
}

// serveRepository types the block for the server. The tests share their packages, so deb takes the place of a build.
func (s *Site) serveRepository(deb string) *repository {
	s.T.Helper()
	lab.NeedCommand(s.T, "gpg", "gnupg")
	lab.NeedCommand(s.T, "apt-ftparchive", "apt-utils")
	lines := strings.Split(s.block("start/install.md", "Serve the packages"), "\n")
	if len(lines) != 4 || !strings.HasPrefix(lines[1], "scripts/package.sh") {
		s.T.Fatalf("docs/start/install.md has the commands %q; the test knows four", lines)
	}
	scripts, err := filepath.Abs("../../scripts")
	if err != nil {
		s.T.Fatal(err)
	}
	r := &repository{site: s, dir: s.T.TempDir(), sign: lines[2]}
	s.T.Cleanup(func() { r.must("gpgconf --kill all") })
	r.must(`mkdir -m 700 gnupg dist && printf 'batch\npinentry-mode loopback\npassphrase secret\n' >gnupg/gpg.conf && ln -s "$0" scripts`, scripts)
	r.must(lines[0])
	r.publish(deb)
	s.Net.Start(clientDevice, lab.Command{Name: "the web server", Args: []string{"env", "--chdir", r.dir, "sh", "-c", "exec " + lines[3]}})
	lab.Eventually(s.T, "the web server answers", settleTime, func() error {
		conn, err := s.Net.Dial(s.T.Context(), clientDevice, s.Net.Addr(clientDevice)+":8000")
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return r
}

// block returns the first block of commands below a heading.
func (s *Site) block(page, heading string) string {
	s.T.Helper()
	_, commands, found := strings.Cut(s.Between(page, "# "+heading+"\n", "\n```\n\n"), "\n```\n")
	if !found {
		s.T.Fatalf("%s has no commands after %q", page, heading)
	}
	return commands
}

func (r *repository) try(line string, args ...string) (string, error) {
	cmd := exec.Command("sh", append([]string{"-ec", line}, args...)...)
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), "GNUPGHOME="+filepath.Join(r.dir, "gnupg"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", line, err, out)
	}
	return string(out), err
}

func (r *repository) must(line string, args ...string) string {
	r.site.T.Helper()
	out, err := r.try(line, args...)
	if err != nil {
		r.site.T.Fatal(err)
	}
	return out
}

// publish adds a package and the Python module beside it.
func (r *repository) publish(deb string) {
	r.site.T.Helper()
	r.must(`cp "$0"/*.deb dist/`, filepath.Dir(deb))
	r.must(r.sign)
}

// addOn types the block for a device. The device keeps no other source, because the lab has no way to a mirror.
func (r *repository) addOn(m *Machine) {
	r.site.T.Helper()
	m.Put(filepath.Join(r.dir, "dist/edgeraft.asc"), "/root/edgeraft.asc")
	commands := strings.ReplaceAll(r.site.block("start/install.md", "Add the repository on a device"), "10.77.0.20", r.site.Net.Addr(clientDevice))
	said := m.Says("set -e; cd /root; rm -f /etc/apt/sources.list\n" + commands)
	for _, complaint := range []string{"\nW:", "\nN:", "\nErr:"} {
		if strings.Contains(said, complaint) {
			r.site.T.Errorf("apt on %s complains:\n%s", m.Name(), said)
		}
	}
}

// withChangedByte changes one bit of a served file, at an offset from the first place of a text, while do runs.
func (r *repository) withChangedByte(file, text string, offset int, do func()) {
	t := r.site.T
	t.Helper()
	path := filepath.Join(r.dir, "dist", file)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	at := strings.Index(string(whole), text)
	if at < 0 {
		t.Fatalf("%s has no %q", file, text)
	}
	flip := func() {
		whole[at+offset] ^= 1
		if err := os.WriteFile(path, whole, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	flip()
	do()
	flip()
}

// Debian 12 checks signatures with GnuPG, and Debian 13 with Sequoia.
func TestRepositoryIsSigned(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	deb := BuildPackage(t, "0.8.1")
	for _, suite := range []string{Oldest, Newest} {
		t.Run(suite, func(t *testing.T) {
			s := &Site{T: t, Net: lab.New(t, clientDevice)}
			m := boot(t, s.Net, debianRoot(t, suite), 1)
			r := s.serveRepository(deb)
			r.addOn(m)
			const install = "rm -r /var/lib/apt/lists && apt-get update && apt-get install --yes edgeraft python3-edgeraft"

			r.withChangedByte("InRelease", "Origin: edgeraft", len("Origin: "), func() { m.refuses(install, "is not signed") })
			r.withChangedByte("Packages", "Section: net", len("Section: "), func() { m.refuses(install, "Hash Sum mismatch") })
			r.withChangedByte(filepath.Base(deb), "data.tar", 1000, func() { m.refuses(install, "Hash Sum mismatch") })

			const signAsOther = "SIGNING_KEY=other scripts/apt-repository.sh dist"
			r.must("gpg --quick-generate-key 'other packages' ed25519 sign never && " + signAsOther)
			m.refuses(install, "is not signed")
			m.Says("test ! -e /usr/bin/edgeraft")

			r.must(r.sign)
			m.Says(install)
			m.Says("systemctl is-active edgeraft && edgeraft version && python3 -c 'import edgeraft'", "0.8.1")
		})
	}
}

// A run that fails leaves the served files as they were.
func TestRepositoryScriptRefuses(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	s := &Site{T: t, Net: lab.New(t, clientDevice)}
	r := s.serveRepository(BuildPackage(t, "0.8.1"))
	r.must("gpg --quick-generate-key 'other packages' ed25519 sign never && mkdir empty")
	const served = "cat dist/Packages dist/InRelease dist/edgeraft.asc"
	before := r.must(served)
	for _, c := range []struct{ line, says string }{
		{"SIGNING_KEY= scripts/apt-repository.sh dist", "must name a secret key"},
		{"SIGNING_KEY=nobody scripts/apt-repository.sh dist", "fits 0"},
		{"SIGNING_KEY=packages scripts/apt-repository.sh dist", "fits 2"},
		{"SIGNING_KEY=other scripts/apt-repository.sh empty", "has no packages"},
		{"SIGNING_KEY=other scripts/apt-repository.sh dist 0.0", "has no packages of version 0.0"},
		{"head -c 100000 dist/edgeraft_*.deb >dist/cut.deb; SIGNING_KEY=other scripts/apt-repository.sh dist", "cut.deb"},
	} {
		if out, err := r.try(c.line); err == nil || !strings.Contains(out, c.says) {
			t.Errorf("%s should fail with %q: %v\n%s", c.line, c.says, err, out)
		}
		if r.must(served) != before {
			t.Fatalf("%s has changed the repository", c.line)
		}
	}
}
