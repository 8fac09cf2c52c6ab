// Package toml is the only reader of TOML. It checks the structure of a text before the parser sees it.
//
// The parser recurses without a limit, and stores the whole path of each key and table. So 40 KB of nested
// tables would cost it gigabytes, and so would many keys below one long name.
package toml

import (
	"fmt"
	"strings"

	"github.com/BurntSushi/toml"
)

// Types of the parser.
type (
	Key        = toml.Key
	MetaData   = toml.MetaData
	ParseError = toml.ParseError
	Primitive  = toml.Primitive
)

// Marshal encodes a value.
func Marshal(value any) ([]byte, error) { return toml.Marshal(value) }

// Decode parses a text with at most maxParts keys, tables and lists in all, which also limits their nesting.
// The memory that it needs grows with maxParts times the length of the text.
func Decode(text string, maxParts int, into any) (MetaData, error) {
	if err := checkParts(text, maxParts); err != nil {
		return MetaData{}, err
	}
	return toml.Decode(text, into)
}

// checkParts counts the marks that make a key, a table or a list. The point of a fraction counts as well; no
// file of edgeraft has one.
func checkParts(text string, maxParts int) error {
	parts := 0
	for at := 0; at < len(text); at += tokenLength(text[at:]) {
		switch text[at] {
		case '=', '.', '[', '{':
			parts++
		}
		if parts > maxParts {
			return ParseError{
				Message:  fmt.Sprintf("the file has more than %d keys, tables and lists", maxParts),
				Position: toml.Position{Line: 1 + strings.Count(text[:at], "\n")},
			}
		}
	}
	return nil
}

// tokenLength returns the length of the comment or string with which text begins, and otherwise 1.
func tokenLength(text string) int {
	switch text[0] {
	case '#':
		comment, _, _ := strings.Cut(text, "\n")
		return len(comment)
	case '"', '\'':
		return stringLength(text)
	}
	return 1
}

// stringLength may be wrong for an invalid string, at which the parser stops.
func stringLength(text string) int {
	quote := text[:1]
	delimiter := quote
	if strings.HasPrefix(text[1:], quote+quote) {
		delimiter = text[:3]
	}
	for at := len(delimiter); at < len(text); at++ {
		if strings.HasPrefix(text[at:], delimiter) {
			// The content of a multi-line string may end with quotes.
			return len(text) - len(strings.TrimLeft(text[at:], quote))
		}
		if text[at] == '\n' && delimiter == quote {
			return at
		}
		if text[at] == '\\' && quote == `"` {
			at++
		}
	}
	return len(text)
}
