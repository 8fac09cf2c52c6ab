package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/edgeraft/edgeraft/internal/config"
)

// helpWidth is the length of the longest line of any help.
const helpWidth = 100

// listCommands prints the overview, all commands with their summaries, or the subcommands of one parent.
func listCommands(out io.Writer, topic []string, h config.Host) {
	switch {
	case len(topic) == 0:
		printOverview(out)
	case topic[0] == allTopic:
		printAllCommands(out)
	default:
		printSubcommands(out, topic[0], h)
	}
}

// printOverview names every command on one screen of 24 lines.
func printOverview(out io.Writer) {
	fmt.Fprint(out, "edgeraft lets small devices propose changes and watch them in one order, and fails services over.\n\n"+
		"Usage: edgeraft COMMAND [flags]\n\n")
	var rows []helpRow
	for _, t := range tasks {
		title := t.title
		for _, line := range t.overview() {
			rows = append(rows, helpRow{title, line})
			title = ""
		}
	}
	printRows(out, rows)
	fmt.Fprint(out, "\nNew here? Try `edgeraft demo`. Or type `sudo edgeraft init` on one device, `sudo edgeraft join` on\n"+
		"the others, and then: sudo edgeraft service add NAME --data auto\n"+
		"`edgeraft COMMAND --help` has flags and examples, and `edgeraft help all` a line on each command.\n"+
		"Exit codes: 0 done, 1 the answer is no, 2 wrong usage, 3 the agent cannot be reached.\n")
}

// shortLine is the width up to which subcommands share the first line of their task.
const shortLine = 72

// overview returns a line with the task's plain commands, and one for each parent with its subcommands.
func (t task) overview() []string {
	var plain, parents []string
	subcommands := map[string][]string{}
	for _, c := range t.commands {
		parent, word, hasParent := strings.Cut(c.name, " ")
		if c.name == serviceCommand.name {
			continue // among the older ways, the word would seem to stand for its subcommands
		}
		if !hasParent {
			plain = append(plain, c.name)
			continue
		}
		if subcommands[parent] == nil {
			parents = append(parents, parent)
		}
		subcommands[parent] = append(subcommands[parent], word)
	}
	var lines []string
	if plain != nil {
		lines = append(lines, strings.Join(plain, ", "))
	}
	for _, parent := range parents {
		group := parent + " " + strings.Join(subcommands[parent], "|")
		if len(lines) == 1 && len(lines[0])+len(group) <= shortLine {
			lines[0] += ", " + group
		} else {
			lines = append(lines, group)
		}
	}
	return lines
}

func printAllCommands(out io.Writer) {
	fmt.Fprint(out, "Usage: edgeraft COMMAND [flags]\n")
	for _, t := range tasks {
		fmt.Fprintf(out, "\n%s:\n", t.title)
		var rows []helpRow
		for _, c := range t.commands {
			rows = append(rows, helpRow{c.name, c.summary})
		}
		printRows(out, rows)
	}
}

// printSubcommands also has the help of a parent that is a command itself.
func printSubcommands(out io.Writer, parent string, h config.Host) {
	fmt.Fprintf(out, "Usage: edgeraft %s SUBCOMMAND [flags]\n\n", parent)
	var rows []helpRow
	for _, word := range subcommandsOf(parent) {
		c := commandNamed(parent + " " + word)
		rows = append(rows, helpRow{strings.TrimSpace(word + " " + c.args), c.summary})
	}
	printRows(out, rows)
	fmt.Fprintf(out, "\n`edgeraft %s SUBCOMMAND --help` has flags and examples.\n", parent)
	alone := commandNamed(parent)
	switch {
	case alone == nil:
	case alone.scope == scopeNone: // it has no flags to explain
		printText(out, fmt.Sprintf("Without a subcommand: %s.", alone.summary))
	default:
		fmt.Fprintln(out)
		commandHelp(out, alone, h)
	}
}

// helpRow is a row of a table with two columns.
type helpRow struct{ name, text string }

// printRows prints a table, and wraps its second column.
func printRows(out io.Writer, rows []helpRow) {
	const margins = 4 // before each column
	width := 0
	for _, r := range rows {
		width = max(width, len(r.name))
	}
	for _, r := range rows {
		name := r.name
		for _, line := range wrapped(r.text, helpWidth-width-margins) {
			fmt.Fprintf(out, "  %-*s  %s\n", width, name, line)
			name = ""
		}
	}
}

// printText wraps paragraphs, which empty lines separate.
func printText(out io.Writer, text string) {
	var paragraphs []string
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		paragraphs = append(paragraphs, strings.Join(wrapped(paragraph, helpWidth), "\n"))
	}
	fmt.Fprintln(out, strings.Join(paragraphs, "\n\n"))
}

// wrapped breaks text into lines of at most width characters. A longer word gets a line of its own.
func wrapped(text string, width int) []string {
	var lines []string
	line := ""
	for _, word := range strings.Fields(text) {
		if line != "" && len(line)+1+len(word) > width {
			lines = append(lines, line)
			line = ""
		}
		line = strings.TrimSpace(line + " " + word)
	}
	return append(lines, line)
}

func capitalised(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
