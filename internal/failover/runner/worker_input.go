package runner

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

var errUnread = errors.New("the command has exited without reading all lines of its input, so no job of the batch is done")

// input is the standard input of a worker's command.
type input struct {
	file *os.File
	// close frees the input after the command has ended. An error means that the command may not have got all its jobs.
	close func() error
}

// valueInput returns a file that is on no card. The command need not read it, because it runs for this job alone.
func valueInput(value []byte) (input, error) {
	fd, err := unix.MemfdCreate("job", unix.MFD_CLOEXEC)
	if err != nil {
		return input{}, err
	}
	f := os.NewFile(uintptr(fd), "job")
	if _, err := f.WriteAt(value, 0); err != nil {
		_ = f.Close()
		return input{}, err
	}
	return input{file: f, close: f.Close}, nil
}

// batchInput returns a pipe that gets its last line only when it is empty. A command that stops early thus leaves that
// line unread, however much it has read ahead into a buffer.
func batchInput(lines []byte) (input, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return input{}, err
	}
	// The kernel rounds the size up to one page. Such a pipe is writable only while it is empty.
	_, err = unix.FcntlInt(r.Fd(), unix.F_SETPIPE_SZ, 1)
	// A command that has changed its user needs this mode to open /dev/stdin.
	if err := cmp.Or(err, r.Chmod(0o444)); err != nil {
		return input{}, errors.Join(err, r.Close(), w.Close())
	}
	fed := make(chan error, 1)
	go func() {
		defer w.Close()
		fed <- feed(w, lines)
	}()
	return input{file: r, close: func() error {
		defer r.Close()
		_ = w.Close() // This interrupts feed, unless it has ended.
		if <-fed != nil {
			return errUnread
		}
		return checkEmpty(r)
	}}, nil
}

func feed(pipe *os.File, lines []byte) error {
	last := bytes.LastIndexByte(lines[:len(lines)-1], '\n') + 1
	if _, err := pipe.Write(lines[:last]); err != nil {
		return err
	}
	if err := awaitWritable(pipe); err != nil {
		return err
	}
	_, err := pipe.Write(lines[last:])
	return err
}

// awaitWritable waits in Go's poller, so that closing the file interrupts it.
func awaitWritable(f *os.File) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Write(func(fd uintptr) bool {
		for {
			var ready int
			ready, failed = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, 0)
			if !errors.Is(failed, unix.EINTR) {
				return ready > 0 || failed != nil
			}
		}
	})
	return cmp.Or(err, failed)
}

func checkEmpty(pipe *os.File) error {
	unread, err := unix.IoctlGetUint32(int(pipe.Fd()), unix.TIOCINQ)
	if err != nil {
		return fmt.Errorf("find out how far the command has read: %w", err)
	}
	if unread > 0 {
		return errUnread
	}
	return nil
}
