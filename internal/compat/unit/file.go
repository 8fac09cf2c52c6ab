package unit

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// settings has the settings of a unit file and its drop-ins. The keys have section and name, like
// "Service.ExecStart". Each setting has its values in their order (systemd.syntax(7)).
type settings map[string][]string

// readSettings reads files. paths must have the order in which systemd reads them.
func readSettings(paths []string) (settings, error) {
	s := settings{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("read the unit: %w", err)
		}
		s.read(string(text))
	}
	return s, nil
}

func (s settings) read(text string) {
	section, line := "", ""
	for part := range strings.Lines(text) {
		part = strings.TrimSpace(part)
		if strings.HasPrefix(part, "#") || strings.HasPrefix(part, ";") {
			continue // a comment, even between the parts of a continued line
		}
		if part, continued := strings.CutSuffix(part, `\`); continued {
			line += part + " "
			continue
		}
		line, part = "", line+part
		if strings.HasPrefix(part, "[") {
			section = strings.Trim(part, "[]")
			continue
		}
		name, value, ok := strings.Cut(part, "=")
		if !ok {
			continue
		}
		name, value = section+"."+strings.TrimSpace(name), strings.TrimSpace(value)
		if value == "" { // an empty value resets the setting
			delete(s, name)
			if name != "Service.CapabilityBoundingSet" { // here an empty value means no capabilities
				continue
			}
			value = "~"
		}
		s[name] = append(s[name], value)
	}
}

// last returns the last value of a setting, or "".
func (s settings) last(name string) string {
	values := s[name]
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}

// isOn reports whether a boolean setting is on.
func (s settings) isOn(name string) bool {
	return slices.Contains([]string{"1", "yes", "y", "true", "t", "on"}, strings.ToLower(s.last(name)))
}

// command is a command line of a unit file.
type command struct {
	prefix string   // special characters before the command, such as "-"
	words  []string // words as in the file, with their quotes
}

func (c command) String() string { return c.prefix + strings.Join(c.words, " ") }

// without returns the prefix without the given characters.
func (c command) without(chars string) string {
	prefix := c.prefix
	for _, char := range chars {
		prefix = strings.ReplaceAll(prefix, string(char), "")
	}
	return prefix
}

// prefixes has the characters that may be before a command (systemd.service(5)).
const prefixes = "@-:+!|"

// splitCommands parses the value of a setting such as ExecStart. A single semicolon separates two
// commands.
func splitCommands(value string) []command {
	var all []command
	var c command
	for _, word := range wordPattern.FindAllString(value, -1) {
		if word == ";" {
			all, c = append(all, c), command{}
			continue
		}
		if len(c.words) == 0 {
			path := strings.TrimLeft(word, prefixes)
			c.prefix, word = word[:len(word)-len(path)], path
		}
		c.words = append(c.words, word)
	}
	return append(all, c)
}

// wordPattern matches a word of a command line with its quotes. A word has escaped characters, quoted texts and
// other characters.
var wordPattern = regexp.MustCompile(`(\\.?|"(\\.|[^"\\])*"?|'(\\.|[^'\\])*'?|[^ \t\\"'])+`)

// quote quotes a word for a unit file, so that systemd does not change it.
func quote(word string) string {
	word = strings.NewReplacer("%", "%%", "$", "$$").Replace(word)
	if word != "" && !strings.ContainsAny(word, " \t\n\"'\\;") {
		return word
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\t", `\t`).Replace(word) + `"`
}
