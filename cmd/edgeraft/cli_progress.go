package main

import (
	"fmt"
	"io"
	"strings"
	"time"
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

// meter is a progress bar for a transfer. It draws only on a terminal.
type meter struct {
	draw  func(percent int, text string)
	erase func()
	drawn time.Time
}

func (inv *invocation) newMeter() *meter {
	draw, erasing := inv.progressBar(func(string, ...any) {})
	return &meter{draw: draw, erase: func() { erasing("") }}
}

// show is cheap enough to be called for each block. total is 0 if it is unknown.
func (m *meter) show(done, total int64, text func() string) {
	const redrawEvery = 200 * time.Millisecond
	if m.draw != nil && time.Since(m.drawn) >= redrawEvery {
		m.drawn = time.Now()
		m.draw(int(100*min(done, total)/max(total, 1)), text())
	}
}

// meteredWriter reports the bytes so far after each write.
type meteredWriter struct {
	w       io.Writer
	counted func(total int64)
	total   int64
}

func (c *meteredWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.total += int64(n)
	c.counted(c.total)
	return n, err
}
