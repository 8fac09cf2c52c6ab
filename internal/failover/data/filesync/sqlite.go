package filesync

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// While a program uses a SQLite database, the database consists of a file and of a journal or a
// write-ahead log. A copy of the file alone may be inconsistent. So the program sqlite3 copies the
// database with SQLite's backup function, which takes SQLite's locks. Before the start and after
// the end of the lock's program, no program uses the database. Then a copy of the file is enough if
// there is no journal or log.

const (
	sqliteMagic   = "SQLite format 3\x00"
	sqliteTimeout = 30 * time.Second
	// memoryDir is the folder for the copy. It lies in memory, so the copy does not wear out the
	// card.
	memoryDir = "/dev/shm"
)

// logSuffix is the end of the name of a write-ahead log.
const logSuffix = "-wal"

// sqliteCompanions has the ends of the names of all files that belong to a database.
var sqliteCompanions = []string{logSuffix, "-shm", "-journal"}

func isSQLite(content []byte) bool { return bytes.HasPrefix(content, []byte(sqliteMagic)) }

// logStamp returns the stamp of the write-ahead log of a database.
func logStamp(root *os.Root, name string) stamp {
	info, err := root.Lstat(name + logSuffix)
	if err != nil {
		return stamp{}
	}
	return stampOf(info)
}

// readSQLite returns a consistent copy of a database, or the reason why there is none. content is
// the content of the file.
func (s *scanner) readSQLite(ctx context.Context, root *os.Root, name string, file stamp, content []byte, final bool) (copied []byte, why string) {
	if !s.databases {
		return nil, "it is a SQLite database; the option --data of `edgeraft service add` and `edgeraft lock` copies those"
	}
	if final && !hasCompanion(root, name) {
		return content, ""
	}
	copied, err := backUpSQLite(ctx, root, name, file)
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return nil, "it is a SQLite database, and the program sqlite3 is missing; type `sudo apt install sqlite3`"
	case err != nil:
		return nil, err.Error()
	}
	return copied, ""
}

func hasCompanion(root *os.Root, name string) bool {
	return slices.ContainsFunc(sqliteCompanions, func(suffix string) bool {
		_, err := root.Lstat(name + suffix)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

func backUpSQLite(ctx context.Context, root *os.Root, name string, file stamp) ([]byte, error) {
	folder, err := safepath.OpenDir(root.Name())
	if err != nil {
		return nil, err
	}
	defer folder.Close()
	parent := memoryDir
	if _, err := os.Stat(parent); err != nil {
		parent = ""
	}
	dir, err := os.MkdirTemp(parent, "edgeraft-sqlite-") // with mode 0700
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(ctx, sqliteTimeout)
	defer cancel()
	target, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer target.Close()
	program := command.With{Dir: dir}
	// SQLite opens the file with O_NOFOLLOW, but checks the folders above it only beforehand. Their
	// owner could swap one for a symbolic link meanwhile, so sqlite3 gets no more rights than the owner.
	if (path.Dir(name) != "." || folder.Movable()) && os.Geteuid() == 0 && file.uid != 0 {
		if err := os.Chown(dir, int(file.uid), int(file.gid)); err != nil {
			return nil, err
		}
		program.User = &syscall.Credential{Uid: file.uid, Gid: file.gid}
	}
	if _, err := program.Tail(ctx, "sqlite3", "-bail", "-nofollow", "-cmd", ".timeout 5000", filepath.Join(folder.Name(), name), ".backup copy"); err != nil {
		return nil, fmt.Errorf("sqlite3 cannot copy it: %w", err)
	}
	content, _, err := readPlain(target, "copy")
	return content, err
}
