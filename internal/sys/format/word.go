package format

import (
	"fmt"
	"strings"
)

// Quoted returns text as one word of a shell, in single quotes.
func Quoted(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// Word returns text as one word of a shell, with quotes only if they are necessary.
func Word(text string) string {
	const plain = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_@%+=:,./-"
	if text == "" || strings.Trim(text, plain) != "" {
		return Quoted(text)
	}
	return text
}

// Command returns a command for a shell. Each string among args becomes one word.
func Command(format string, args ...any) string {
	words := make([]any, len(args))
	for i, a := range args {
		words[i] = a
		if text, ok := a.(string); ok {
			words[i] = Word(text)
		}
	}
	return fmt.Sprintf(format, words...)
}

// Words returns a command line in which a shell takes each text as one word.
func Words(texts []string) string {
	words := make([]string, len(texts))
	for i, text := range texts {
		words[i] = Word(text)
	}
	return strings.Join(words, " ")
}
