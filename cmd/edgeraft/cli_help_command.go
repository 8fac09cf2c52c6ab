package main

import (
	"flag"
	"fmt"
	"io"
	"strings"

	"github.com/edgeraft/edgeraft/internal/config"
)

// Notes that hold for several commands. The help of each has them, and a page of all commands once.
const (
	memberNote = "MEMBER is a name, an ID or the start of an ID, as `edgeraft members list` shows them. " +
		"If two members have the same name, give the ID."
	dashNote = "An argument may start with one dash, such as -5, unless a flag has that name. All words after -- are arguments."
	keyNote  = "With --idempotency-key, the command retries until it knows the outcome or --timeout ends. You can also type " +
		"the same line again later: the change takes effect once. For much later repeats, add --key-since, " +
		"for example with the index that an earlier change printed."
)

// commandHelp prints the help of one command with its own flags. The help of `run` also has the settings
// with their defaults on this host.
func commandHelp(out io.Writer, c *command, h config.Host) {
	fmt.Fprintf(out, "Usage: %s\n\n", c.usage())
	printText(out, capitalised(c.summary)+".")
	for _, text := range c.explanations() {
		fmt.Fprintln(out)
		printText(out, text)
	}
	fmt.Fprintf(out, "\nExample:\n")
	for example := range strings.SplitSeq(c.example, "\n") {
		fmt.Fprintf(out, "  %s\n", example)
	}
	isRun := c.name == "run"
	rows := c.flagRows()
	if isRun {
		rows = append(settingRows(h), helpRow{"--config FILE", "the configuration file"})
	}
	if rows != nil {
		fmt.Fprintf(out, "\nFlags:\n")
		printRows(out, rows)
	}
	if common := c.commonFlags(); isRun {
		fmt.Fprintln(out)
		printText(out, fmt.Sprintf("The settings can also be in the configuration file (%s; udp.listen is listen in "+
			"the table [udp]) or in the environment (--udp-listen is EDGERAFT_UDP_LISTEN). A flag wins over "+
			"the environment, and the environment over the file.", h.ConfigFile()))
	} else if common != "" {
		fmt.Fprintln(out)
		printText(out, common)
	}
}

// usage returns the form of the command line. Flags after -- would belong to the user's program.
func (c *command) usage() string {
	if strings.Contains(c.args, "--") {
		return "edgeraft " + c.name + " [flags] " + c.args
	}
	return strings.TrimSpace("edgeraft "+c.name+" "+c.args) + " [flags]"
}

// explanations returns the details, and the notes that apply to the command.
func (c *command) explanations() []string {
	var texts []string
	if c.details != "" {
		texts = append(texts, c.details)
	}
	if strings.Contains(c.args, "MEMBER") {
		texts = append(texts, memberNote)
	}
	if flagsOf(c).Lookup("idempotency-key") != nil {
		texts = append(texts, keyNote)
	}
	if strings.Contains(c.args, "KEY") || strings.Contains(c.args, "PREFIX") || c.name == "propose" {
		texts = append(texts, dashNote)
	}
	return texts
}

// flagRows describes the flags that the command defines itself, and --json.
func (c *command) flagRows() []helpRow {
	own := flag.NewFlagSet(c.name, flag.ContinueOnError)
	c.define(own)
	if c.json {
		own.Bool("json", false, jsonHelp)
	}
	var rows []helpRow
	own.VisitAll(func(f *flag.Flag) {
		value, usage := flag.UnquoteUsage(f)
		rows = append(rows, flagRow(f.Name, value, usage, f.DefValue))
	})
	return rows
}

func settingRows(h config.Host) []helpRow {
	defaults := config.Default(h)
	var rows []helpRow
	for _, s := range config.Settings {
		rows = append(rows, flagRow(s.FlagName(), s.Kind(), s.Help, s.Text(&defaults)))
	}
	return rows
}

// flagRow leaves out a default that only stands for "not given". The usage of such a flag says what
// happens without it.
func flagRow(name, value, usage, byDefault string) helpRow {
	switch {
	case byDefault == "", byDefault == "false", byDefault == "0", byDefault == "0s", strings.HasPrefix(byDefault, "-"):
	default:
		usage += " (default " + byDefault + ")"
	}
	return helpRow{strings.TrimSpace("--" + name + " " + strings.ToUpper(value)), usage}
}

// commonFlags names the flags that the command has through its scope.
func (c *command) commonFlags() string {
	timeout := "--timeout TIME (default " + (*duration)(new(c.agentTimeout())).String() + ")"
	switch c.scope {
	case scopeAgent:
		return "Also --socket PATH, --config FILE and " + timeout + "."
	case scopeSetup:
		return "Also " + timeout + ", and the settings that `edgeraft run --help` lists."
	case scopeLocal:
		return "Also the settings that `edgeraft run --help` lists."
	}
	return ""
}
