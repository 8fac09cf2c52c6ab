package compose

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// scriptedProject has a Compose file of a size, and a shell script in place of docker.
func scriptedProject(t *testing.T, size int, script string) service.Spec {
	dir := t.TempDir()
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	var spec service.Spec
	spec.Compose = filepath.Join(dir, "compose.yaml")
	err := errors.Join(
		os.WriteFile(spec.Compose, make([]byte, size), 0o600),
		os.WriteFile(filepath.Join(dir, "docker"), []byte("#!/bin/sh\n"+script), 0o700),
	)
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

func TestResolveNamesTheLimit(t *testing.T) {
	for _, c := range []struct {
		size         int
		script, want string
	}{
		{maxConfigBytes + 1, "exit 1", "has more than 1048576 bytes"},
		{1, "head -c 2400000 /dev/zero", "prints more than 1 MiB"},
		{1, `echo '{"name":"a","services":{'; seq -f '"%g":{},' 15000; echo '"a":{}}}'`, "more than 2 MiB"},
	} {
		_, err := Resolve(t.Context(), scriptedProject(t, c.size, c.script))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.script, err, c.want)
		}
	}
}

func TestInterruptionIsNotAMissingCompose(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Resolve(ctx, scriptedProject(t, 1, "")); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestStoppedDryRunIsNoAnswer(t *testing.T) {
	if _, err := wouldRecreate(t.Context(), scriptedProject(t, 1, "head -c 2400000 /dev/zero >&2"), nil); !command.Exceeded(err) {
		t.Errorf("got %v", err)
	}
}
