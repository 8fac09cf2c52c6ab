package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/config"
)

// allTopic is the topic of `edgeraft help all`.
const allTopic = "all"

// findCommand returns the command at the start of args, and the arguments after its name. For a request
// for a list of commands it returns no command, and the topic.
func findCommand(args []string) (*command, []string, error) {
	if len(args) == 0 {
		return nil, nil, usageError{"a command is missing, such as status; new here? Try: edgeraft demo"}
	}
	first, rest := args[0], args[1:]
	switch {
	case first == completeName:
		return completeCommand(), append([]string{"--"}, rest...), nil
	case first == "help" || isHelpFlag(first):
		return findHelp(rest)
	case first == "-version" || first == "--version":
		first = "version"
	case subcommandsOf(first) != nil:
		return findSubcommand(first, rest)
	}
	if c := commandNamed(first); c != nil {
		return c, rest, nil
	}
	return nil, nil, unknownCommand(first)
}

// findSubcommand is findCommand for the words after a parent. A parent alone lists what it stands for.
func findSubcommand(parent string, rest []string) (*command, []string, error) {
	if len(rest) > 0 && isHelpFlag(rest[0]) {
		return nil, []string{parent}, nil
	}
	if len(rest) > 0 && !strings.HasPrefix(rest[0], "-") {
		if c := commandNamed(parent + " " + rest[0]); c != nil {
			return c, rest[1:], nil
		}
		return nil, nil, unknownSubcommand(parent, rest[0])
	}
	if c := cmp.Or(commandNamed(parent), commandNamed(parent+" list")); c != nil {
		return c, rest, nil
	}
	return nil, nil, usageError{"a subcommand is missing\n" + choices(parent)}
}

// findHelp is findCommand for `edgeraft help WORD...`.
func findHelp(about []string) (*command, []string, error) {
	name := strings.Join(about, " ")
	if name == "" || name == allTopic || subcommandsOf(name) != nil {
		return nil, about, nil
	}
	if c := commandNamed(name); c != nil {
		return c, []string{"--help"}, nil
	}
	if parent, word, ok := strings.Cut(name, " "); ok && subcommandsOf(parent) != nil {
		return nil, nil, unknownSubcommand(parent, word)
	}
	return nil, nil, unknownCommand(name)
}

func isHelpFlag(word string) bool { return word == "-h" || word == "-help" || word == "--help" }

// otherNames has the names that other programs use for a command.
var otherNames = map[string]string{
	"set": "put", "ls": "list", "rm": "delete", "del": "delete", "cat": "get", "services": "service status",
	"service list": "service status", "service ls": "service status", "service rm": "service remove",
	"service enable": "service add", "service disable": "service remove", "service delete": "service remove",
	"members ls": "members list", "members rm": "members remove", "data ls": "data list", "objects ls": "objects list",
	"locks list": "locks", "files list": "files",
}

func unknownCommand(name string) error {
	var firstWords []string
	for _, c := range commands {
		word, _, _ := strings.Cut(c.name, " ")
		firstWords = append(firstWords, word)
	}
	near := otherNames[name]
	if near == "" && commandNamed("service "+name) != nil {
		near = "service " + name
	}
	return usageError{noSuchCommand(name, cmp.Or(near, config.Nearest(name, firstWords)))}
}

func unknownSubcommand(parent, word string) error {
	name := parent + " " + word
	near := otherNames[name]
	words := subcommandsOf(parent)
	if similar := cmp.Or(config.Nearest(word, words), onlyCompletion(word, words)); near == "" && similar != "" {
		near = parent + " " + similar
	}
	return usageError{noSuchCommand(name, near) + "\n" + choices(parent)}
}

// onlyCompletion returns the word that begins with start, or "" if none or several do.
func onlyCompletion(start string, words []string) string {
	words = slices.DeleteFunc(slices.Clone(words), func(word string) bool { return !strings.HasPrefix(word, start) })
	if len(words) != 1 {
		return ""
	}
	return words[0]
}

func noSuchCommand(name, near string) string {
	if near == "" {
		return fmt.Sprintf("there is no command %q", name)
	}
	return fmt.Sprintf("there is no command %q; did you mean %q?", name, near)
}

func choices(parent string) string {
	return parent + " has: " + strings.Join(subcommandsOf(parent), ", ")
}
