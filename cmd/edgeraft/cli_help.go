package main

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/edgeraft/edgeraft/internal/config"
)

// findCommand returns the command at the start of args, and the arguments after its name. For a request
// for help it returns no command, and the topic.
func findCommand(args []string) (*command, []string, error) {
	if len(args) == 0 {
		return nil, nil, usageError{"what should it do?"}
	}
	switch args[0] {
	case completeName:
		return completeCommand(), append([]string{"--"}, args[1:]...), nil
	case "help", "-h", "-help", "--help":
		return findHelp(args[1:])
	case "-version", "--version":
		args = append([]string{"version"}, args[1:]...)
	}
	for n := min(len(args), 2); n > 0; n-- {
		if c := commandNamed(strings.Join(args[:n], " ")); c != nil {
			return c, args[n:], nil
		}
	}
	group, rest := args[0], args[1:]
	list := commandNamed(group + " list")
	switch {
	case !isCommandGroup(group):
		return nil, nil, unknownCommand(group)
	case len(rest) > 0 && (rest[0] == "--help" || rest[0] == "-h" || rest[0] == "-help"):
		return nil, args[:1], nil
	case len(rest) > 0 && !strings.HasPrefix(rest[0], "-"):
		return nil, nil, unknownCommand(group + " " + rest[0])
	case list != nil:
		return list, rest, nil
	}
	return nil, nil, usageError{fmt.Sprintf("%s what? See `edgeraft help %s`", group, group)}
}

// findHelp is findCommand for `edgeraft help WORD...`.
func findHelp(about []string) (*command, []string, error) {
	name := strings.Join(about, " ")
	if c := commandNamed(name); c != nil {
		return c, []string{"--help"}, nil
	}
	if name == "" || isCommandGroup(name) {
		return nil, about, nil
	}
	return nil, nil, unknownCommand(name)
}

func commandNamed(name string) *command {
	for i := range commands {
		if c := &commands[i]; c.name == name {
			return c
		}
	}
	return nil
}

// isCommandGroup reports whether word is the first of two words of a command.
func isCommandGroup(word string) bool {
	for _, c := range commands {
		if strings.HasPrefix(c.name, word+" ") {
			return true
		}
	}
	return false
}

// otherNames has names that other programs use for a command.
var otherNames = map[string]string{"set": "put", "ls": "list", "rm": "delete", "del": "delete", "cat": "get"}

func unknownCommand(name string) error {
	var names []string
	for _, c := range commands {
		names = append(names, c.name)
	}
	if near := cmp.Or(otherNames[name], config.Nearest(name, names)); near != "" {
		return usageError{fmt.Sprintf("there is no command %q; did you mean %q?", name, near)}
	}
	return usageError{fmt.Sprintf("there is no command %q", name)}
}

// listCommands lists all commands, or those of one group.
func listCommands(out io.Writer, group []string) {
	prefix := ""
	if len(group) > 0 {
		prefix = group[0] + " "
	} else {
		fmt.Fprintf(out, "edgeraft runs a service on one of your devices, and on another one if that device dies. Never on two at once.\n\n")
	}
	fmt.Fprintf(out, "Usage: edgeraft %s<command> [flags]\n\nCommands:\n", prefix)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, c := range commands {
		if strings.HasPrefix(c.name, prefix) {
			fmt.Fprintf(table, "  %s\t%s\n", c.name, c.summary)
		}
	}
	table.Flush()
	fmt.Fprintf(out, "\n`edgeraft <command> --help` tells more and gives an example. New here? Try `edgeraft demo`.\n")
	fmt.Fprintf(out, "Exit codes: 0 done, 1 the answer is no, 2 wrong usage, 3 the agent can't be reached.\n")
}

// commandHelp prints the help of one command with its own flags. The help of `run` also has the settings
// with their defaults on this host.
func commandHelp(out io.Writer, c *command, fs *flag.FlagSet, h config.Host) {
	line := "Usage: edgeraft " + c.name
	if c.args != "" {
		line += " " + c.args
	}
	fmt.Fprintf(out, "%s [flags]\n\n%s.\n", line, capitalised(c.summary))
	if c.details != "" {
		fmt.Fprintf(out, "\n%s\n", c.details)
	}
	fmt.Fprintf(out, "\nExample:\n")
	for example := range strings.SplitSeq(c.example, "\n") {
		fmt.Fprintf(out, "  %s\n", example)
	}
	bySetting := make(map[string]config.Setting)
	for _, s := range config.Settings {
		bySetting[s.FlagName()] = s
	}
	defaults := config.Default(h)
	isRun := c.name == "run"
	own := flag.NewFlagSet(c.name, flag.ContinueOnError)
	c.define(own)
	fmt.Fprintf(out, "\nFlags:\n")
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fs.VisitAll(func(f *flag.Flag) {
		if f.Usage == unlisted || (own.Lookup(f.Name) == nil && f.Name != "json" && !isRun) {
			return
		}
		value, usage := flag.UnquoteUsage(f)
		text := f.DefValue
		if s, ok := bySetting[f.Name]; ok && c.scope.settings() {
			value, text = s.Kind(), s.Text(&defaults)
		}
		if text != "" && text != "false" && text != "0" {
			usage += fmt.Sprintf(" (default %s)", text)
		}
		fmt.Fprintf(table, "  %s\t%s\n", strings.TrimSpace("--"+f.Name+" "+strings.ToUpper(value)), usage)
	})
	fmt.Fprintf(table, "  --help\tshow this\n")
	table.Flush()
	switch {
	case c.scope == scopeAgent:
		fmt.Fprintf(out, "\nAs for all commands that ask the agent: --socket PATH, --config FILE and --timeout TIME (default %v).\n", defaultTimeout)
	case c.scope == scopeSetup:
		fmt.Fprintf(out, "\nAlso --timeout TIME (default %v), and the settings that `edgeraft run --help` lists.\n", defaultTimeout)
	case c.scope == scopeLocal && !isRun:
		fmt.Fprintf(out, "\nAlso the settings that `edgeraft run --help` lists.\n")
	}
	if c.args != "" {
		fmt.Fprintf(out, "\n%s\n", dashHelp)
	}
	if isRun {
		fmt.Fprintf(out, "\nThe settings can also be in the configuration file (%s; udp.listen is listen in\n"+
			"the table [udp]) or in the environment (--udp-listen is EDGERAFT_UDP_LISTEN). Flags win over\n"+
			"the environment, and that over the file.\n", h.ConfigFile())
	}
}

func capitalised(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
