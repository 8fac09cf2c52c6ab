package main

import (
	"fmt"
	"strings"
)

// progressBar returns a function that draws a bar on a terminal, and a version of say that erases it first.
func (inv *invocation) progressBar(say func(string, ...any)) (draw func(percent int, text string), erasing func(string, ...any)) {
	if !isTerminal(inv.stderr) {
		return nil, say
	}
	const width, eraseLine = 25, "\r\x1b[K"
	draw = func(percent int, text string) {
		done := min(max(percent, 0), 100) * width / 100
		fmt.Fprintf(inv.stderr, "%s[%-*s] %s ", eraseLine, width, strings.Repeat("#", done), text)
	}
	return draw, func(format string, args ...any) {
		fmt.Fprint(inv.stderr, eraseLine)
		say(format, args...)
	}
}
