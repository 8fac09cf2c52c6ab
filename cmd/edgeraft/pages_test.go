package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	// typedInBlock and typedInSentence find the command lines of edgeraft in a block of code, and in a sentence.
	typedInBlock    = regexp.MustCompile(`(?m)^ *(?:\$ |ExecStart=/usr/bin/)?(?:sudo )?edgeraft ([^\n#|<>&]+)`)
	typedInSentence = regexp.MustCompile("`(?:sudo )?edgeraft ([^`\n#|<>&]+)")
)

// TestCommandLinesOnPages understands every command line of the pages and of the help, but runs none.
func TestCommandLinesOnPages(t *testing.T) {
	pages, err := filepath.Glob("../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks, sentences := map[string]string{}, map[string]string{}
	for _, page := range append(pages, "../../README.md", "../../docs/README.md", "../../TESTING.md", "../../ARCHITECTURE.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		blocks[page] = strings.Join(codeBlock.FindAllString(string(text), -1), "\n")
		sentences[page] = codeBlock.ReplaceAllString(string(text), "")
	}
	for _, c := range commands {
		blocks["the help of "+c.name] = c.example
	}
	found := 0
	check := func(texts map[string]string, typed *regexp.Regexp) {
		for where, text := range texts {
			for _, m := range typed.FindAllStringSubmatch(text, -1) {
				found++
				if err := understand(t, m[1]); err != nil {
					t.Errorf("%s: edgeraft %s: %v", where, m[1], err)
				}
			}
		}
	}
	check(blocks, typedInBlock)
	check(sentences, typedInSentence)
	if found < 100 {
		t.Errorf("only %d command lines were found", found)
	}
}

// understand takes a command line as the shell and the program do.
func understand(t *testing.T, line string) error {
	t.Helper()
	words, err := exec.Command("sh", "-fc", `printf '%s\0' `+line).Output()
	if err != nil {
		return err
	}
	c, rest, err := findCommand(strings.Split(strings.TrimSuffix(string(words), "\x00"), "\x00"))
	if err != nil || c == nil {
		return err
	}
	inv := &invocation{command: c, timeout: defaultTimeout}
	if inv.args, err = parseFlags(flagsOf(c), rest); err != nil {
		return err
	}
	if len(inv.args) == 0 { // a sentence speaks of the command
		return nil
	}
	return inv.checkArgs()
}
