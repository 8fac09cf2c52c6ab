package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/edgeraft/edgeraft/internal/sys/format"
)

const (
	// plainWidth is the width of lines if the output is no terminal.
	plainWidth = 80
	// minWidth is the least width for which lines are folded.
	minWidth = 40
)

// terminalWidth returns the number of characters in a line of the output.
func terminalWidth(out *checkedWriter) int {
	if f, ok := out.w.(*os.File); ok {
		if width, _, err := term.GetSize(int(f.Fd())); err == nil && width >= minWidth {
			return width
		}
	}
	return plainWidth
}

// fold breaks text at spaces into indented lines of at most width characters.
func fold(text, indent string, width int) string {
	var lines []string
	line := ""
	for _, word := range strings.Fields(format.Printable(text)) {
		switch {
		case line == "":
			line = indent + word
		case utf8.RuneCountInString(line+" "+word) > width:
			lines, line = append(lines, line), indent+word
		default:
			line += " " + word
		}
	}
	return strings.Join(append(lines, line), "\n")
}

// foldBehind is fold for a text after a label of indent characters.
func foldBehind(text string, indent, width int) string {
	return strings.TrimLeft(fold(text, strings.Repeat(" ", indent), width), " ")
}

// sayValues prints the fields of a struct for people with their names in the JSON, such as
// "storage.log_bytes  12 KiB". It omits the fields in without.
func (inv *invocation) sayValues(value any, without ...string) error {
	data, err := marshalJSON(value)
	if err != nil {
		return err
	}
	var fields map[string]any
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(&fields); err != nil {
		return err
	}
	for _, name := range without {
		delete(fields, name)
	}
	table := tabwriter.NewWriter(inv.stdout, 0, 0, 2, ' ', 0)
	printFields(table, "", fields)
	return table.Flush()
}

func printFields(out io.Writer, prefix string, fields map[string]any) {
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		name := prefix + key
		if inner, ok := fields[key].(map[string]any); ok {
			printFields(out, name+".", inner)
			continue
		}
		text := fmt.Sprint(fields[key])
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			switch {
			case strings.HasSuffix(name, "bytes"):
				text = format.Size(uint64(n))
			case strings.HasSuffix(name, "_ms"):
				text = format.Duration(milliseconds(n))
			}
		}
		fmt.Fprintf(out, "%s\t%s\n", format.Printable(name), format.Printable(text))
	}
}
