package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"unicode"
)

var errSocketUnknown = errors.New("the agent's socket is unknown while that file has an error; correct it, or name the socket with --socket")

// LoadForClient is Load for a command that needs only the socket. While that socket exists, an error in the text of
// the file counts only if it may hide the setting socket. The other settings may be incomplete or invalid.
//
// A user who may not read the file gets the default socket. A named file belongs to another agent than that at the
// default socket, so then the socket must be named, too.
func LoadForClient(from Source) (Config, map[string]string, error) {
	return from.loadForClient(from.read())
}

func (from Source) loadForClient(f file) (Config, map[string]string, error) {
	if errors.Is(f.err, fs.ErrPermission) {
		c, origins, err := from.load(file{})
		if from.namesFile() && origins["socket"] == "" {
			err = errors.Join(err, fmt.Errorf("%w; use sudo, or name the agent's socket with --socket", f.err))
		}
		return c, origins, err
	}
	c, origins, err := from.load(f)
	textIsWrong := err != nil && f.text != "" && from.apply(file{}).errs == nil
	if !textIsWrong || checkSocket(&c) != nil {
		return c, origins, err
	}
	if origins["socket"] == "" && maySetSocket(f.text) {
		return c, origins, errors.Join(err, errSocketUnknown)
	}
	if _, absent := os.Stat(c.Socket); errors.Is(absent, fs.ErrNotExist) {
		return c, origins, err // the error may be why no agent runs
	}
	return c, origins, nil
}

// maySetSocket reports whether any line of a broken file, other than a comment, has a word like "socket" or "sock".
func maySetSocket(text string) bool {
	for line := range strings.Lines(strings.ToLower(text)) {
		if strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		for word := range strings.FieldsFuncSeq(line, func(r rune) bool { return !unicode.IsLetter(r) }) {
			if strings.Contains(word, "sock") || Nearest(word, []string{"socket"}) != "" {
				return true
			}
		}
	}
	return false
}
