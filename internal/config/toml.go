package config

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sort"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/parse"
	"github.com/edgeraft/edgeraft/internal/sys/toml"
)

// maxConfigFile is the size limit of a configuration file in bytes. A larger file is certainly the
// wrong file.
const maxConfigFile = 64 << 10

// maxConfigParts limits the keys, tables and lists of a file. A setting needs at most three.
const maxConfigParts = 256

// maxKey is the number of bytes of a key that are read and displayed. Every known key is much
// shorter.
const maxKey = 64

// maxFileProblems is the number of reported problems of one file.
const maxFileProblems = 20

// file is the result of reading the configuration file. A file that may be missing, and is, has no text.
type file struct {
	text    string
	readers readers
	err     error
}

// read reads the configuration file. A missing file is an error only if a flag or a variable names it.
func (from Source) read() file {
	path := from.Path()
	if path == "" {
		return file{}
	}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) && !from.namesFile() {
		return file{}
	}
	var info fs.FileInfo
	if err == nil {
		defer f.Close()
		info, err = f.Stat()
	}
	var data []byte
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(f, maxConfigFile+1))
	}
	switch {
	case err != nil:
		return file{err: fmt.Errorf("read the configuration: %w", err)}
	case len(data) > maxConfigFile:
		return file{err: fmt.Errorf("read the configuration %s: it is larger than %d bytes; is it the right file?", path, maxConfigFile)}
	}
	return file{text: parse.Text(data), readers: readersOf(info)}
}

// readTOML applies the text of a configuration file. path is for messages.
func (l *loader) readTOML(path, text string) {
	var top map[string]toml.Primitive
	md, err := toml.Decode(text, maxConfigParts, &top)
	if syntax, ok := errors.AsType[toml.ParseError](err); ok {
		message := format.Printable(syntax.Message)
		if strings.HasPrefix(message, "expected value but found \"") { // that text may be a password
			message = "expected a value; write a text in quotes"
		}
		if strings.Contains(message, "already been defined") {
			// Up to release 0.4 the packaged file has all tables, and a user may append one of them again.
			message += " It stands further up in this file: change it there, and take this one out"
		}
		l.fail(fmt.Errorf("%s line %d: %w", path, syntax.Position.Line, withoutLogins(errors.New(message))))
		return
	}
	if err != nil {
		l.fail(fmt.Errorf("read the configuration %s: %w", path, err))
		return
	}
	r := tomlReader{loader: l, md: md, path: path}
	r.table("", top)
	// Maps have no order, so the problems are sorted by line.
	sort.SliceStable(r.problems, func(i, j int) bool { return r.problems[i].line < r.problems[j].line })
	for _, p := range r.problems[:min(len(r.problems), maxFileProblems)] {
		l.fail(p.err)
	}
	if more := len(r.problems) - maxFileProblems; more > 0 {
		l.fail(fmt.Errorf("%s: and %d more", path, more))
	}
}

// tomlReader reads the keys of a file and sets the settings.
type tomlReader struct {
	*loader
	md       toml.MetaData
	path     string
	problems []tomlProblem
}

type tomlProblem struct {
	line int
	err  error
}

// table applies all keys of a table. prefix is the key of the table with a dot at its end, or ""
// for the top level.
func (r *tomlReader) table(prefix string, keys map[string]toml.Primitive) {
	for name, value := range keys {
		// The key is quoted as in the file. So a quoted "udp.listen" is not mistaken for the key
		// listen of the table udp.
		key := prefix + toml.Key{name}.String()
		if len(key) > maxKey {
			key = key[:maxKey] + "..."
		}
		raw, line := r.locate(value)
		origin := r.path
		if line > 0 {
			origin = fmt.Sprintf("%s line %d", r.path, line)
		}
		_, isTable := raw.(map[string]any)
		s, known := FindSetting(key)
		var err error
		switch {
		case known:
			err = r.set(s, raw, origin)
		case isTable && len(key) <= maxKey && (isGroup(key) || line == 0):
			// A table without a line exists only through its keys, such as udp in
			// "udp.listen = 1". Those keys have the line.
			var below map[string]toml.Primitive
			if err = r.md.PrimitiveDecode(value, &below); err == nil {
				r.table(key+".", below)
			}
		case isGroup(key):
			err = settingError(key, origin, fmt.Errorf("%s: it must be a table, as [%s]", wrongType, key))
		default:
			err = settingError(format.Printable(key), origin, unknownKey(key))
		}
		if err != nil {
			r.problems = append(r.problems, tomlProblem{line, err})
		}
	}
}

// locate returns a value and its line. The decoder reveals lines only in errors, so locate makes it
// return an error.
func (r *tomlReader) locate(value toml.Primitive) (any, int) {
	var raw rawTOML
	at, _ := errors.AsType[toml.ParseError](r.md.PrimitiveDecode(value, &raw))
	return raw.value, at.Position.Line
}

// rawTOML accepts any value and returns an error. The decoder adds the position of the value to the
// error.
type rawTOML struct{ value any }

var errPosition = errors.New("position wanted")

// UnmarshalTOML implements toml.Unmarshaler.
func (r *rawTOML) UnmarshalTOML(value any) error {
	r.value = value
	return errPosition
}

// isGroup reports whether key is a table with settings.
func isGroup(key string) bool {
	for _, s := range Accepted() {
		if strings.HasPrefix(s.Key, key+".") {
			return true
		}
	}
	return false
}

// unknownKey returns the error of a key that is no setting.
func unknownKey(key string) error {
	if table, name, below := strings.Cut(key, "."); below && isGroup(table) {
		if _, known := FindSetting(name); known {
			return fmt.Errorf("no such key; %s belongs above the first [table] of the file, but stands below [%s]", name, table)
		}
	}
	names := make([]string, 0, len(Settings))
	for _, s := range Settings {
		names = append(names, s.Key)
	}
	if near := Nearest(key, names); near != "" {
		return fmt.Errorf("no such key; did you mean %s?", near)
	}
	return errors.New("no such key (`edgeraft run --help` lists the settings)")
}
