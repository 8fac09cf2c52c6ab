// Package executable starts the programs of users as a shell does, and names the cause if one cannot start.
package executable

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// headBytes is the part of a file in which Linux looks for the #! line.
const headBytes = 256

// head returns the start of a file, or nothing: a program need not be readable.
func head(path string) string {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	data, _ := io.ReadAll(io.LimitReader(f, headBytes))
	return string(data)
}

// Find returns the path of a program. It also checks the interpreter of a script, for whose absence the
// kernel would blame the script.
func Find(name string) (string, error) {
	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("cannot start %q: %w", firstWord(name), rootCause(err))
	}
	line, _, _ := strings.Cut(head(path), "\n")
	if strings.HasPrefix(line, "\ufeff#!") {
		return "", fmt.Errorf("cannot start %q: a byte order mark hides its #! line; save it without one", name)
	}
	line, isScript := strings.CutPrefix(line, "#!")
	words := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' })
	if !isScript || len(words) == 0 {
		return path, nil
	}
	_, err = os.Stat(words[0])
	viaEnv := filepath.Base(words[0]) == "env" && len(words) == 2
	switch {
	case strings.HasSuffix(line, "\r") && (err != nil || viaEnv):
		return "", fmt.Errorf("cannot start %q: it has Windows line ends, so its interpreter's %w", name, os.ErrNotExist)
	case err != nil:
		return "", fmt.Errorf("cannot start %q: its interpreter %s: %w", name, words[0], rootCause(err))
	}
	return path, nil
}

// Start finds a command and passes it to start. If the kernel does not know the format of a text file,
// Start tries again with /bin/sh, like execvp(3).
func Start(command []string, start func(path string, argv []string) error) error {
	path, err := Find(command[0])
	if err != nil {
		return err
	}
	err = start(path, command)
	if errors.Is(err, syscall.ENOEXEC) {
		if strings.Contains(head(path), "\x00") {
			return fmt.Errorf("cannot start %q: %w; is it made for another processor?", command[0], syscall.ENOEXEC)
		}
		err = start("/bin/sh", append([]string{"sh", "--", path}, command[1:]...))
	}
	if err != nil {
		return fmt.Errorf("cannot start %q: %w", command[0], rootCause(err))
	}
	return nil
}

// firstWord keeps a command line that was quoted as one name out of the status, because it may have a password.
func firstWord(name string) string {
	if i := strings.IndexAny(name, " \t\n"); i >= 0 {
		return name[:i] + " ..."
	}
	return name
}

// rootCause strips the wrappers, which repeat the path.
func rootCause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}
