package compose

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// envFileKey matches the key env_file of a Compose file with its value, which may be a list on further lines.
var envFileKey = lazy.Regexp(`env_file:(.*(?:\n\s*(?:-|path:|required:|format:).*)*)`)

var comment = lazy.Regexp(`(?m)(^|[ \t])#.*`)

// envFileWords returns words among which are the paths of all env files that a Compose file names literally.
// The resolved configuration has their variables, and not their names.
func envFileWords(text string) (words []string) {
	for _, match := range envFileKey().FindAllStringSubmatch(comment().ReplaceAllString(text, ""), -1) {
		words = append(words, strings.FieldsFunc(match[1], func(r rune) bool { return strings.ContainsRune(" \t\r\n\"'[]{},", r) })...)
	}
	return words
}

// DefiningFiles returns the Compose files of a project, and the files with their variables, which need not exist.
func DefiningFiles(spec service.Spec) []string {
	envFiles := launch(spec).EnvFiles
	if len(envFiles) == 0 {
		envFiles = []string{".env"}
	}
	return slices.Concat(Sources(spec), absolute(Directory(spec), strings.Join(envFiles, "\n"), "\n"))
}

// VariableFiles returns the env files that a project has on this device.
func VariableFiles(spec service.Spec) []string {
	words := append(slices.Clone(launch(spec).EnvFiles), ".env")
	for _, source := range Sources(spec) {
		text, _ := smallfile.Read(source, maxConfigBytes) // Sum reports the error
		words = append(words, envFileWords(string(text))...)
	}
	paths := absolute(Directory(spec), strings.Join(words, "\n"), "\n")
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(path string) bool { return !isFile(path) })
}

// VariablesTouched returns the last time at which a file with variables of the project may have changed.
func VariablesTouched(spec service.Spec) time.Time { return lastChange(VariableFiles(spec)) }

func lastChange(paths []string) (last time.Time) {
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			continue
		}
		// Unlike the time of the last write, this one also changes when an older file is moved here.
		if changed := time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix()); changed.After(last) {
			last = changed
		}
	}
	return last
}
