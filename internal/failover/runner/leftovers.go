package runner

import (
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/sys/proctree"
)

const (
	// leftoverGrace is how long the processes of a job may outlast its command.
	leftoverGrace = 10 * time.Second
	// leftoverPoll is the pause between two looks. No event tells that a process has left its session.
	leftoverPoll = 50 * time.Millisecond
)

// guardsJob reports whether this guard belongs to a Worker. No other wrapper holds a session.
func guardsJob() bool { return lock.IsSession(os.Getenv(envName)) }

// awaitLeftovers runs in the guard of a job whose command has succeeded. The processes that are left may still do
// its work, as after `tee >(gzip >file)`, so the job is done only when they have ended. Daemons do not count,
// because ssh and gpg leave some behind.
func awaitLeftovers() error {
	for deadline := time.Now().Add(leftoverGrace); hasLeftovers(); time.Sleep(leftoverPoll) {
		if time.Now().After(deadline) {
			return fmt.Errorf("the command left processes behind, which were killed after %v; let it wait for them, or end them", leftoverGrace)
		}
	}
	return nil
}

// hasLeftovers reports whether a descendant lives in the session that this guard leads.
func hasLeftovers() bool {
	for {
		ended, err := unix.Wait4(-1, nil, unix.WNOHANG, nil)
		if err != nil {
			return false // there is no child
		}
		if ended == 0 {
			break
		}
	}
	return slices.ContainsFunc(proctree.Descendants(os.Getpid()), func(pid int) bool {
		session, err := unix.Getsid(pid)
		return err == nil && session == os.Getpid()
	})
}
