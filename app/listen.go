package app

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/filelock"
)

// maxSocketPath is the longest path of a Unix socket on Linux (unix(7): sun_path has 108 bytes with
// its NUL).
const maxSocketPath = 107

// probeTimeout is how long Listen waits for a process that may serve the socket. A full accept queue
// counts as an answer, because a process then serves the socket.
const probeTimeout = 2 * time.Second

// ErrInUse means that another process serves the socket.
var ErrInUse = errors.New("another agent is serving this socket")

// Listen creates the agent's Unix socket with mode 0660. The socket gets the group if the group
// exists and this process may assign it. Listen creates a missing directory. It removes a stale
// socket of a dead agent. It never removes a socket that a process serves, or a file of another
// type.
func Listen(path, group string) (net.Listener, error) {
	l, err := listen(path, func(path string) error { return share(path, group) })
	if err != nil {
		return nil, fmt.Errorf("making the socket %s: %w", path, err)
	}
	return l, nil
}

func listen(path string, setMode func(path string) error) (net.Listener, error) {
	path, err := filepath.Abs(path) // a path that begins with @ would be an abstract socket instead of a file
	if err != nil {
		return nil, err
	}
	if len(path) > maxSocketPath {
		return nil, fmt.Errorf("its path has %d bytes and may have %d; choose a shorter one (socket, --socket)", len(path), maxSocketPath)
	}
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("making its directory: %w", err)
	}
	lock, err := lockFile(path + ".lock")
	if err != nil {
		return nil, err
	}
	if err := removeStale(path); err != nil {
		return nil, errors.Join(err, filelock.Close(lock))
	}
	l, err := bind(path)
	if err != nil {
		return nil, errors.Join(err, filelock.Close(lock))
	}
	if err := setMode(path); err != nil {
		return nil, errors.Join(err, l.Close(), filelock.Close(lock))
	}
	return &lockedListener{l, lock}, nil
}

// lockedListener holds the lock of its socket until it is closed.
type lockedListener struct {
	net.Listener
	lock *os.File
}

// Close implements net.Listener. It removes the socket before it frees the lock.
func (l *lockedListener) Close() error {
	return errors.Join(l.Listener.Close(), filelock.Close(l.lock))
}

// bind creates the socket with access for its owner only. On Linux a socket file inherits the mode
// of its descriptor (unix_bind), so other users never have access, regardless of the umask. The
// umask belongs to the whole process and is not changed.
func bind(path string) (net.Listener, error) {
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var chmod error
		err := c.Control(func(fd uintptr) { chmod = syscall.Fchmod(int(fd), 0o600) })
		return errors.Join(err, chmod)
	}}
	return config.Listen(context.Background(), "unix", path)
}

// lockFile locks a file beside the socket, which stays there. The kernel frees the lock when the agent
// ends. Without the lock, two agents that start at the same time could each remove the other's socket
// as stale. The directory itself cannot serve as the lock: the
// database may be in the same directory and locks it while the agent runs.
func lockFile(name string) (*os.File, error) {
	const flags = os.O_RDONLY | os.O_CREATE | syscall.O_NOFOLLOW | syscall.O_NONBLOCK
	f, err := os.OpenFile(name, flags, 0o600)
	if errors.Is(err, fs.ErrPermission) && os.Remove(name) == nil {
		// An agent of another user, such as root, left it. If that still runs, removeStale finds its socket.
		f, err = os.OpenFile(name, flags, 0o600)
	}
	if err != nil {
		return nil, fmt.Errorf("locking it: %w", err)
	}
	if err := filelock.Try(f, errInUse()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func errInUse() error {
	return fmt.Errorf("%w; stop it, or choose another path (socket, --socket)", ErrInUse)
}

// removeStale removes the socket of a dead agent.
func removeStale(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().Type() != fs.ModeSocket:
		return errors.New("there is a file of that name that is not a socket; remove it, or choose another path (socket, --socket)")
	}
	conn, err := net.DialTimeout("unix", path, probeTimeout)
	switch {
	case err == nil:
		return errors.Join(errInUse(), conn.Close())
	case errors.Is(err, syscall.ECONNREFUSED):
		return os.Remove(path)
	}
	return fmt.Errorf("%w, or does not answer: %w", ErrInUse, err)
}

// share gives the group access to the socket. For a user with a private agent, the group may be
// missing or not assignable. The socket then keeps the group of the user.
func share(path, group string) error {
	if g, err := user.LookupGroup(group); err == nil {
		if gid, err := strconv.Atoi(g.Gid); err == nil {
			if err := os.Lchown(path, -1, gid); err != nil && !errors.Is(err, fs.ErrPermission) {
				return err
			}
		}
	}
	return os.Chmod(path, 0o660)
}
