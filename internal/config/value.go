package config

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/edgeraft/edgeraft/internal/sys/parse"
)

// maxListItems bounds every list before the check of its setting runs.
const maxListItems = 256

var errTooMany = fmt.Errorf("lists more than %d values", maxListItems)

// setText sets the field from a text. Commas separate the items of a list.
func (s Setting) setText(c *Config, text string) error {
	switch p := s.Field(c).(type) {
	case *string:
		*p = text
	case *int:
		n, err := strconv.Atoi(strings.TrimSpace(text))
		if err != nil {
			return fmt.Errorf("%q is not a whole number", text)
		}
		*p = n
	case *bool:
		on, err := strconv.ParseBool(strings.TrimSpace(text))
		if err != nil {
			return fmt.Errorf("%q is neither true nor false", text)
		}
		*p = on
	case *time.Duration:
		d, err := parse.Duration(text)
		if err != nil {
			return err
		}
		if d != 0 && !strings.ContainsFunc(text, unicode.IsLetter) { // settings range from milliseconds to days
			return fmt.Errorf(`%q is not a duration; use a number with a unit, as "500ms" or "1.5s"`, text)
		}
		*p = d
	case *[]string:
		if strings.Count(text, ",") >= maxListItems {
			return errTooMany
		}
		list := []string{}
		for item := range strings.SplitSeq(text, ",") {
			if item = strings.TrimSpace(item); item != "" {
				list = append(list, item)
			}
		}
		*p = list
	}
	return nil
}

// wrongType is in every error about a wrong TOML type.
const wrongType = "has the wrong type"

// textOf returns the text for setText of a value from the TOML decoder.
func textOf(value any) (string, error) {
	switch v := value.(type) {
	case string:
		return v, nil
	case int64:
		return strconv.FormatInt(v, 10), nil
	case []any:
		items := make([]string, len(v))
		for i := range v {
			var err error
			if items[i], err = textOf(v[i]); err != nil {
				return "", err
			}
		}
		return strings.Join(items, ","), nil
	}
	return "", errors.New(wrongType + `: it must be a text in quotes, a whole number, or a list as ["one", "two"]`)
}

// Kind returns the placeholder for a value of the setting in the help, and "" for a switch.
func (s Setting) Kind() string {
	switch s.Field(new(Config)).(type) {
	case *int:
		return "number"
	case *bool:
		return ""
	case *time.Duration:
		return "duration"
	case *[]string:
		return "list"
	}
	return "text"
}

// Text formats the value of a setting as a flag accepts it.
func (s Setting) Text(c *Config) string {
	switch p := s.Field(c).(type) {
	case *string:
		return *p
	case *int:
		return strconv.Itoa(*p)
	case *bool:
		return strconv.FormatBool(*p)
	case *time.Duration:
		return p.String()
	case *[]string:
		return strings.Join(*p, ",")
	}
	return ""
}
