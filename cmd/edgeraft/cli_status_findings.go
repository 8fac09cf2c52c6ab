package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// terminalHeight returns 0 if the output is not a terminal.
func terminalHeight(out *checkedWriter) int {
	f, ok := out.w.(*os.File)
	if !ok {
		return 0
	}
	_, height, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return height
}

// countLines includes the lines that a terminal adds where it wraps a table or a command.
func countLines(text string, width int) (n int) {
	for line := range strings.Lines(text) {
		letters := utf8.RuneCountInString(strings.TrimSuffix(line, "\n"))
		n += max((letters+width-1)/width, 1)
	}
	return n
}

// printNotice prints a finding in one line. It is not folded, so that its command can be copied.
func printNotice(out io.Writer, f api.Finding) {
	if f.Text != "" {
		fmt.Fprintln(out, format.Printable(f.Text+" Type: "+f.Next))
	}
}

func printInFull(out io.Writer, findings []api.Finding, width int) {
	for _, f := range findings {
		fmt.Fprintln(out, "\n"+fold(f.Text, "", width))
		printAdvice(out, f, width)
	}
}

// printAdvice prints a finding without its title. Commands are not folded, so that they can be copied.
func printAdvice(out io.Writer, f api.Finding, width int) {
	if f.Detail != "" {
		fmt.Fprintln(out, fold(f.Detail, "  ", width))
	}
	if f.Next != "" && f.Next != "edgeraft status" {
		command, about, _ := strings.Cut(f.Next, "   (")
		fmt.Fprintln(out, "  $ "+format.Printable(command))
		if about != "" {
			fmt.Fprintln(out, fold("("+about, "    ", width))
		}
	}
	for _, step := range f.Also {
		fmt.Fprintln(out, fold(step.Text, "  ", width))
		fmt.Fprintln(out, "  $ "+format.Printable(step.Command))
	}
}

// allDetails ends a screen that leaves something out.
const allDetails = "All details: sudo edgeraft status | less"

// linesAroundTitles are an empty line, the count, and the command.
const linesAroundTitles = 3

// printTitles prints the titles that fit into room lines, and counts the other findings.
func printTitles(out io.Writer, findings []api.Finding, width, room int) {
	fmt.Fprintln(out)
	room -= linesAroundTitles
	for len(findings) > 0 {
		title := fold(findings[0].Text, "", width) + "\n"
		room -= countLines(title, width)
		if room < 0 {
			break
		}
		fmt.Fprint(out, title)
		findings = findings[1:]
	}
	urgent := 0
	for _, f := range findings {
		if f.NeedsPerson() {
			urgent++
		}
	}
	if len(findings) > 0 {
		fmt.Fprintf(out, "Findings left out: %d, with %d to act on.\n", len(findings), urgent)
	}
	fmt.Fprintln(out, allDetails)
}
