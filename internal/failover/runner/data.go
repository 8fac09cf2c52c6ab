package runner

import (
	"context"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
)

// admitWait limits one wait for the data, so that the other conditions of an acquire are checked in between.
const admitWait = 5 * time.Second

// Data are the replicated folders of the program (internal/failover/data/replica).
type Data interface {
	// Admit waits until this device may take the lock, and returns the ID of its copy.
	Admit(ctx context.Context, wait time.Duration) (id string, err error)
	// Take makes the folders ready before the program starts. Run may repeat the call. After takeover.ErrYield,
	// Run releases the lock and waits for it again.
	Take(ctx context.Context, token uint64, pinned bool) error
	// Overdue returns an error while a renewal must not count. It does not block.
	Overdue() error
	// Failed returns the reason why the program must leave this device. It does not block.
	Failed() error
	// Approach reports whether the program may stop for a move to a device. Until then it has that device catch
	// up. "" stands for any standby. It does not block.
	Approach(device string) (near bool)
	// HandOver sends the last version after the program has ended. ctx ends with the lease.
	HandOver(ctx context.Context)
}

// resumer is Data that a Survivor can have.
type resumer interface {
	// Resume is Take for folders that a paused program has open.
	Resume(ctx context.Context, token uint64, pinned bool) error
}

// ReportData sets the part of the report about replicated folders.
func (r *Reporter) ReportData(data api.DataReport) {
	r.Update(func(report *api.ProgramReport) { report.Data = &data })
}

func (o Options) admitData(ctx context.Context, wait time.Duration) (id string, err error) {
	if o.Data == nil {
		return "", nil
	}
	return o.Data.Admit(ctx, min(wait, admitWait))
}

// lacksData reports whether another attempt to start on this device would be in vain.
func (o Options) lacksData() bool {
	_, err := o.admitData(context.Background(), 0)
	return err != nil
}

// sendData hands the last version to the standbys.
func (d *driver) sendData(send lease.Send) {
	leased, lose := context.WithCancel(context.Background())
	d.stopSending = lose
	if !send.Leased {
		lose()
	}
	d.beside(func(context.Context) lease.Event {
		defer lose()
		d.Data.HandOver(leased)
		return lease.Sent{}
	})
}

// Command has the processes of the command that runs under a lock. It implements capture.Program.
type Command struct{ guard atomic.Int64 }

// Processes returns parents before their children. The guard is not among them, so it can always end them.
func (c *Command) Processes() []int {
	return proctree.CheckedDescendantsOfChild(os.Getpid(), int(c.guard.Load()))
}

// Pause stops the processes. Parents stop first and continue last, so no shell sees a stopped job.
func (c *Command) Pause() (resume func()) {
	pids := proctree.DescendantsOfChild(os.Getpid(), int(c.guard.Load()))
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGSTOP) // it may have ended
	}
	return func() {
		for _, pid := range slices.Backward(pids) {
			_ = syscall.Kill(pid, syscall.SIGCONT)
		}
	}
}
