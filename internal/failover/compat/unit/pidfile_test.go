package unit

import (
	"path/filepath"
	"syscall"
	"testing"
)

func TestPipeInPlaceOfThePIDFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pid")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	s := service{settings: map[string][][]string{"PIDFile": {{path}}}}
	if pid, err := s.daemonPID(); err == nil {
		t.Errorf("got the process %d", pid)
	}
}
