package agent

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func TestBadConfiguration(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"an unknown key":     {"name = \"a\"\ndata_dri = \"/x\"\n", []string{"line 2", "data_dri", "data_dir"}},
		"an unknown table":   {"[nothing]\nx = 1\n", []string{"nothing"}},
		"a wrong type":       {"\n\nmax_voters = \"five\"\n", []string{"line 3", "max_voters", "not a whole number"}},
		"a wrong type below": {"[udp]\nlisten = true\n", []string{"line 2", "udp.listen", "wrong type"}},
		"a bad value":        {"max_voters = 4\n", []string{"max_voters", "odd"}},
		"no TOML":            {"name: a\n", []string{"line 1"}},
		"a binary":           {"\x7fELF\x02\x01\x01\x00\x00\xff\xfe", []string{"edgeraft.toml"}},
		"a huge file":        {strings.Repeat("# long\n", 1<<20), []string{"larger than"}},
		"deep nesting":       {"name = " + strings.Repeat("[", 30000), []string{"edgeraft.toml"}},
		"many problems":      {strings.Repeat("x", 10) + " = 1\n" + manyKeys(200), []string{"more"}},
	} {
		t.Run(name, func(t *testing.T) {
			a := harness.NewLoneAgent(t)
			if err := os.WriteFile(a.Path("edgeraft.toml"), []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			refuses(a, harness.ExitUsage, c.want...)
			if _, err := os.Stat(a.Path("data")); err == nil {
				t.Error("it made a data directory all the same")
			}
		})
	}
	t.Run("a directory", func(t *testing.T) {
		a := harness.NewLoneAgent(t, "EDGERAFT_CONFIG="+t.TempDir())
		refuses(a, harness.ExitUsage, "directory")
	})
	t.Run("no such file", func(t *testing.T) {
		a := harness.NewLoneAgent(t, "EDGERAFT_CONFIG=/no/such/file")
		refuses(a, harness.ExitUsage, "/no/such/file")
	})
	t.Run("an unknown variable", func(t *testing.T) {
		a := harness.NewLoneAgent(t, "EDGERAFT_DATA_DRI=/x")
		refuses(a, harness.ExitUsage, "EDGERAFT_DATA_DRI")
	})
}

func manyKeys(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "k%d = 1\n", i)
	}
	return b.String()
}

func TestBadDatabase(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(t *testing.T, database, identity string)
		want  []string
	}{
		"a newer format": {func(t *testing.T, database, _ string) { formatOfTheFuture(t, database) }, []string{"newer edgeraft"}},
		"the identity of another device": {func(t *testing.T, _, identity string) {
			other := harness.NewLoneAgent(t)
			other.Must("init")
			file, err := os.ReadFile(other.Path("data/identity"))
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(identity, file, 0o600); err != nil {
				t.Fatal(err)
			}
		}, []string{"different devices"}},
	} {
		t.Run(name, func(t *testing.T) {
			a := harness.NewLoneAgent(t)
			a.Must("init")
			c.spoil(t, a.Path("data/log.db"), a.Path("data/identity"))
			refuses(a, harness.ExitNo, append(c.want, a.Path("data"))...)
			refuses(a, harness.ExitNo, c.want...) // the first refusal must not change the files
		})
	}
	t.Run("of another cluster", func(t *testing.T) {
		a := harness.NewLoneAgent(t)
		a.Must("init")
		a.Env = append(a.Env, "EDGERAFT_CLUSTER=other")
		refuses(a, harness.ExitNo, `"default"`, `"other"`, "another cluster")
	})
	t.Run("without its identity file", func(t *testing.T) {
		a := harness.NewLoneAgent(t)
		a.Must("init")
		before, err := os.ReadFile(a.Path("data/identity"))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(a.Path("data/identity")); err != nil {
			t.Fatal(err)
		}
		a.StartAlone()
		if after, err := os.ReadFile(a.Path("data/identity")); err != nil || !bytes.Equal(before, after) {
			t.Errorf("the identity was %s and is %s, %v", before, after, err)
		}
	})
	t.Run("a file for a directory", func(t *testing.T) {
		a := harness.NewLoneAgent(t)
		if err := os.WriteFile(a.Path("data"), []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
		refuses(a, harness.ExitNo, a.Path("data"), "directory")
	})
}

func TestBadKeyFile(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(path string) error
		want  string
	}{
		"that others may read": {func(path string) error { return os.Chmod(path, 0o644) }, "chmod 600"},
		"that holds noise":     {func(path string) error { return os.WriteFile(path, []byte("\x00\xffnoise"), 0o600) }, "the text is malformed"},
		"that is huge":         {func(path string) error { return os.WriteFile(path, make([]byte, 1<<20), 0o600) }, "more than 4096 bytes"},
		"that is a directory":  {func(path string) error { return errors.Join(os.Remove(path), os.Mkdir(path, 0o700)) }, "regular file"},
		"that is a named pipe": {func(path string) error { return errors.Join(os.Remove(path), syscall.Mkfifo(path, 0o600)) }, "regular file"},
	} {
		t.Run(name, func(t *testing.T) {
			a := harness.NewLoneAgent(t)
			a.Must("init")
			if err := c.spoil(a.Path("cluster.key")); err != nil {
				t.Fatal(err)
			}
			refuses(a, harness.ExitNo, a.Path("cluster.key"), c.want)
		})
	}
}

// A second agent cannot use the data directory, the socket or the port of another process. The
// first process continues.
func TestTwoAgents(t *testing.T) {
	first := harness.NewLoneAgent(t)
	first.Must("init")
	first.StartAlone()
	port, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	for name, c := range map[string]struct {
		settings []string
		want     string
	}{
		"on one data directory": {[]string{"EDGERAFT_CONFIG=" + first.Path("edgeraft.toml")}, "another agent is using this directory"},
		"on one socket":         {[]string{"EDGERAFT_SOCKET=" + first.Path("s")}, "another agent is serving this socket"},
		"on one port":           {[]string{"EDGERAFT_UDP_LISTEN=" + port.LocalAddr().String()}, "udp.listen"},
	} {
		t.Run(name, func(t *testing.T) {
			second := harness.NewLoneAgent(t)
			second.Must("init")
			second.Env = append(second.Env, c.settings...)
			refuses(second, harness.ExitNo, c.want)
			if _, err := first.Propose("the first still works"); err != nil {
				t.Error(err)
			}
		})
	}
	first.Proc.Terminate(10 * time.Second * harness.Slowness)
}

func TestSocketPaths(t *testing.T) {
	const longest = 107 // in bytes, unix(7)
	place := func(t *testing.T, length int) *harness.Agent {
		dir, err := os.MkdirTemp("", "er") // the test's own directory may have too long a path
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { os.RemoveAll(dir) })
		path := filepath.Join(dir, strings.Repeat("s", length-len(dir)-1))
		return harness.NewLoneAgent(t, "EDGERAFT_SOCKET="+path)
	}
	put := func(a *harness.Agent) {
		a.Proc = lab.Start(a.T, lab.Command{Name: "the agent", Args: append(harness.Program, "run"), Env: a.Env})
		lab.Eventually(a.T, "the agent commits", 10*time.Second*harness.Slowness, func() error {
			_, err := a.CLI("", "put", "a", "b")
			return err
		})
	}
	t.Run("the longest", func(t *testing.T) {
		a := place(t, longest)
		a.Must("init")
		put(a)
	})
	t.Run("one byte longer", func(t *testing.T) {
		refuses(place(t, longest+1), harness.ExitUsage, "107")
	})
	t.Run("in the data directory, and again after a kill", func(t *testing.T) {
		a := harness.NewLoneAgent(t)
		a.Env = append(a.Env, "EDGERAFT_SOCKET="+a.Path("data/s"))
		a.Must("init")
		put(a)
		a.Proc.Kill()
		put(a)
	})
	t.Run("a file in its place", func(t *testing.T) {
		a := harness.NewLoneAgent(t)
		if err := os.WriteFile(a.Path("s"), []byte("precious"), 0o600); err != nil {
			t.Fatal(err)
		}
		refuses(a, harness.ExitNo, "not a socket")
		if b, err := os.ReadFile(a.Path("s")); err != nil || string(b) != "precious" {
			t.Errorf("the file is %q now, %v", b, err)
		}
	})
	t.Run("something else answers", func(t *testing.T) {
		a := harness.NewLoneAgent(t)
		l, err := net.Listen("unix", a.Path("s"))
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: http.NotFoundHandler()}
		defer server.Close()
		go func() { _ = server.Serve(l) }() // returns ErrServerClosed
		refuses(a, harness.ExitNo, "serving this socket")
		a.Fails([]string{"status"}, harness.ExitNo, "is the socket an edgeraft agent's?")
	})
}
