package agent_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// ballast is a state of as many MiB as the last command has bytes.
type ballast struct{ mib int }

func (b *ballast) Apply(e raft.Entry) []byte { b.mib = len(e.Data); return nil }
func (b *ballast) Snapshot() []byte          { return make([]byte, b.mib<<20) }
func (b *ballast) Restore(data []byte) error { b.mib = len(data) >> 20; return nil }

// TestBackupLimit: a finding comes while a backup still works, and beyond the limit the error is clear.
func TestBackupLimit(t *testing.T) {
	testenv.Slow(t)
	s := newHeavySite(t, 1, 1)
	p := s.run(0, &ballast{})
	p.propose(strings.Repeat("x", 33), "")
	_, _, err := p.socket.Backup(s.ctx, client.BackupOptions{Timeout: time.Minute})
	if refused, ok := errors.AsType[*client.Error](err); !ok || refused.Code != api.CodeStateFull || !strings.Contains(err.Error(), "32 MiB") {
		t.Errorf("the backup of 33 MiB: %v", err)
	}
	p.propose(strings.Repeat("x", 25), "")
	if file := p.backup(); !bytes.HasPrefix(file, []byte("edgeraft backup")) || len(file) < 25<<20 {
		t.Errorf("the backup has %d bytes", len(file))
	}
	p.finding("backup_limit", "25 MiB of 32 MiB")
}
