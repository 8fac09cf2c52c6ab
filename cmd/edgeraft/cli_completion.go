package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// shells has the completion scripts. They call `edgeraft complete` with the words up to the cursor. Each
// line of its output has a possible word, a tab and the meaning of the word. Without output the shell
// offers files.
var shells = map[string]string{
	"bash": `_edgeraft() {
	local IFS=$'\n'
	COMPREPLY=($(edgeraft complete "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null | cut -f 1))
}
complete -o default -F _edgeraft edgeraft
`,
	"zsh": `#compdef edgeraft
_edgeraft() {
	local -a found
	found=("${(@f)$(edgeraft complete "${(@)words[2,CURRENT]}" 2>/dev/null | sed 's/:/\\:/g; s/\t/:/')}")
	if [[ -n $found ]]; then _describe edgeraft found; else _files; fi
}
if [ "$funcstack[1]" = _edgeraft ]; then _edgeraft "$@"; else compdef _edgeraft edgeraft; fi
`,
	"fish": `function __edgeraft
	set -l found (edgeraft complete (commandline -opc)[2..] (commandline -ct) 2>/dev/null)
	and string join -- \n $found
	or __fish_complete_path (commandline -ct)
end
complete -c edgeraft -f -a '(__edgeraft)'
`,
}

const shellNames = "bash fish zsh"

var completionCommand = command{
	name: "completion", args: "SHELL", min: 1, max: 1, scope: scopeNone,
	summary: "print the script that completes command lines, for bash, zsh or fish",
	details: "The package installs all three.",
	example: "edgeraft completion bash > ~/.local/share/bash-completion/completions/edgeraft\n" +
		"edgeraft completion zsh > /usr/local/share/zsh/site-functions/_edgeraft\n" +
		"edgeraft completion fish > ~/.config/fish/completions/edgeraft.fish",
	define: withoutFlags(func(_ context.Context, inv *invocation) error {
		script, ok := shells[inv.args[0]]
		if !ok {
			return usageError{fmt.Sprintf("there is no completion for %q, only for %s", inv.args[0], shellNames)}
		}
		fmt.Fprint(inv.stdout, script)
		return nil
	}),
}

// completeTimeout limits the wait for the agent, because a person waits for the words.
const completeTimeout = time.Second

// completeName is the command that the scripts call. The list of commands does not have it.
const completeName = "complete"

func completeCommand() *command {
	return &command{name: completeName, max: maxWords, scope: scopeAgent, define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		before, typed := []string(nil), ""
		if n := len(inv.args); n > 0 {
			before, typed = inv.args[:n-1], inv.args[n-1]
		}
		found := slices.DeleteFunc(inv.candidates(ctx, before, typed), func(line string) bool { return !strings.HasPrefix(line, typed) })
		if len(found) == 0 {
			return errSilentNo
		}
		inv.say("%s", strings.Join(found, "\n"))
		return nil
	})}
}

// candidates lists the words that may follow the words before the cursor.
func (inv *invocation) candidates(ctx context.Context, before []string, typed string) (found []string) {
	offer := func(word, meaning string) {
		if n := len(found); n == 0 || !strings.HasPrefix(found[n-1], word+"\t") { // several commands may begin with one word
			found = append(found, word+"\t"+meaning)
		}
	}
	typedName := strings.Join(append(before, ""), " ")
	for _, c := range commands {
		if rest, ok := strings.CutPrefix(c.name+" ", typedName); ok && rest != "" && typed == strings.TrimLeft(typed, "-") {
			word, _, _ := strings.Cut(rest, " ")
			offer(word, c.summary)
		}
	}
	c, rest, err := findCommand(before)
	if err != nil || c == nil || len(found) > 0 {
		return found
	}
	fs := flagsOf(c)
	if strings.HasPrefix(typed, "-") {
		fs.VisitAll(func(f *flag.Flag) {
			_, usage := flag.UnquoteUsage(f)
			offer("--"+f.Name, usage)
		})
		offer("--help", "show help")
		return found
	}
	args, err := parseFlags(fs, rest)
	if kinds := strings.Fields(c.args); err == nil && len(args) < len(kinds) {
		inv.offerValues(ctx, strings.Trim(kinds[len(args)], "[]"), typed, offer)
	}
	return found
}

// flagsOf returns all flags of a command.
func flagsOf(c *command) *flag.FlagSet {
	fs := flag.NewFlagSet(c.name, flag.ContinueOnError)
	fs.SetOutput(io.Discard)
	(&invocation{command: c, from: config.Source{Flags: map[string]string{}}}).defineFlags(fs)
	return fs
}

// offerValues offers the values for an argument of this kind.
func (inv *invocation) offerValues(ctx context.Context, kind, typed string, offer func(word, meaning string)) {
	inv.timeout = completeTimeout
	_ = inv.do(ctx, func(ctx context.Context, agent *client.Client) error { // after an error there are no values to offer
		switch kind {
		case "SHELL":
			for _, shell := range strings.Fields(shellNames) {
				offer(shell, "")
			}
		case "MEMBER":
			members, err := agent.Members(ctx)
			for _, m := range members.Members {
				offer(format.Printable(m.Name), m.ID)
			}
			return err
		case "SERVICE":
			status, err := agent.Status(ctx)
			for _, s := range status.Services {
				offer(format.Printable(s.Name), s.State)
			}
			return err
		case "KEY", "PREFIX":
			keys, err := agent.List(ctx, typed, client.ListOptions{Stale: true, Limit: 100})
			for _, item := range keys.Items {
				offer(format.Printable(item.Key), shown(item.Bytes))
			}
			return err
		}
		return nil
	})
}
