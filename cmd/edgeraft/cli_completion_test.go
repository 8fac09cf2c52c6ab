package main

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// script writes the output of `edgeraft completion SHELL` to a file.
func script(t *testing.T, shell string) string {
	t.Helper()
	var out, errs bytes.Buffer
	if code := run(context.Background(), []string{"completion", shell}, nil, &out, &errs, nil); code != exitDone {
		t.Fatalf("exit code %d: %s", code, errs.String())
	}
	file := filepath.Join(testenv.ShortDir(t), "_edgeraft")
	if err := os.WriteFile(file, out.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// complete asks a shell for the words that may come at the end of a command line.
func complete(t *testing.T, shell, file, line string) []string {
	t.Helper()
	words := strings.Split(line, " ")
	var command string
	switch shell {
	case "bash":
		command = `source "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _edgeraft; printf '%s\n' "${COMPREPLY[@]}"`
	case "zsh":
		// The functions of the completion system, as far as the script needs them.
		command = `compdef() { }; _describe() { print -l -- ${(P)argv[-1]} }; _files() { }
			source "$0"; words=("$@"); CURRENT=$#; _edgeraft`
	case "fish":
		command = `source $argv[1]; complete -C "$argv[2]"`
		words = []string{line}
	}
	args := []string{"-c", command, file}
	if shell == "fish" {
		args = []string{"--no-config", "-c", command, "--", file}
	}
	cmd := exec.Command(shell, append(args, words...)...)
	cmd.Env = append(os.Environ(), envAsProgram+"=1", "PATH="+filepath.Dir(file)+":"+os.Getenv("PATH"), "EDGERAFT_SOCKET="+filepath.Join(filepath.Dir(file), "s"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s completes %q: %v\n%s", shell, line, err, out)
	}
	var found []string
	for text := range strings.Lines(string(out)) {
		word, _, _ := strings.Cut(strings.TrimSpace(text), "\t") // fish: a description follows
		word, _, _ = strings.Cut(word, ":")                      // zsh: likewise
		if word != "" {
			found = append(found, word)
		}
	}
	slices.Sort(found)
	return found
}

func TestCompletion(t *testing.T) {
	for shell := range shells {
		t.Run(shell, func(t *testing.T) {
			testenv.Command(t, shell, shell)
			file := script(t, shell)
			// The script asks the program.
			program, err := os.Executable()
			if err := errors.Join(err, os.Symlink(program, filepath.Join(filepath.Dir(file), "edgeraft"))); err != nil {
				t.Fatal(err)
			}
			agent := maps.Clone(fakeAnswers)
			agent["GET /v1/status"] = `{"services":[{"name":"mosquitto","state":"running"},{"name":"nginx","state":"stopped"}]}`
			serveFake(t, filepath.Join(filepath.Dir(file), "s"), answers(agent))
			for _, c := range []struct{ line, want string }{
				{"edgeraft sta", "status"},
				{"edgeraft mem", "members"},
				{"edgeraft members tr", "transfer"},
				{"edgeraft members ", "add demote list promote remove rename transfer"},
				{"edgeraft members list --js", "--json"},
				{"edgeraft status --v", "--verbose"},
				{"edgeraft completion ", "bash fish zsh"},
				{"edgeraft run --udp-l", "--udp-listen"},
				{"edgeraft keygen --w", ""},
				{"edgeraft set", ""},
				{"edgeraft members remove a", "attic"},
				{"edgeraft get --stale ttl", "ttl/k"},
				{"edgeraft service move mo", "mosquitto"},
			} {
				if got := strings.Join(complete(t, shell, file, c.line), " "); got != c.want {
					t.Errorf("%q: %q, want %q", c.line, got, c.want)
				}
			}
		})
	}
}
