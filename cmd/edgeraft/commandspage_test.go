package main

import (
	"bytes"
	"fmt"
	"strings"
)

// commandsPage makes docs/reference/commands.md from the table of commands.
func commandsPage() []byte {
	var out bytes.Buffer
	p := func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	p("# Commands\n\n<!-- Made from the table of commands: make generate -->\n")
	p("Look up a command and its flags here. On a device, `--help` prints the same with examples, as in `service add --help`. Flags may stand before, between and after the arguments.")
	p("%s\n%s\n", dashNote, memberNote)
	p("Commands that ask the agent also have `--socket PATH`, `--config FILE` and `--timeout TIME` (default %v).", defaultTimeout)
	p("A command waits that long for a leader. One with a default of its own gives up after 10s without a leader, unless you give `--timeout`.")
	p("`lock` and `watch` wait for a leader whatever `--timeout` says, and `once` may take 5s more than it says.")
	p("%s\n", keyNote)
	p("Exit codes: 0 done, 1 the answer is no, 2 wrong usage, 3 the agent cannot be reached.")
	for _, t := range tasks {
		p("\n## %s", t.title)
		for i := range t.commands {
			c := &t.commands[i]
			p("\n### %s\n", strings.TrimSpace(c.name+" "+c.args))
			p("%s", strings.TrimSpace(sentence(c.summary)+"\n"+c.details))
			if c.timeout != 0 {
				p("The default timeout is %s.", (*duration)(&c.timeout))
			}
			if c.scope.settings() {
				p("It takes [all settings](configuration.md).")
			}
			for n, row := range c.flagRows() {
				if n == 0 {
					p("")
				}
				p("- `%s`: %s", row.name, row.text)
			}
		}
	}
	return out.Bytes()
}
