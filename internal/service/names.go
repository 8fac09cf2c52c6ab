package service

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/parse"
)

// ErrAmbiguous is the error for a text that fits several members or services.
var ErrAmbiguous = errors.New("ambiguous name")

// minIDPrefix is the least number of characters that stand for an ID, so that a typo seldom names a member.
const minIDPrefix = 4

// ErrNoMember means that a typed text names no member.
var ErrNoMember = errors.New("there is no member")

// PickMember returns the member that a typed name, ID or start of an ID means. A whole ID has priority,
// because another member may have this ID as its name.
func PickMember(members []api.Member, text string) (found api.Member, err error) {
	var names, choices []string
	for _, m := range members {
		if m.ID == text {
			return m, nil
		}
		names = append(names, m.Name)
	}
	named := parse.Name(text, ".local", names)
	for i, m := range members {
		if slices.Contains(named, i) || (len(text) >= minIDPrefix && strings.HasPrefix(m.ID, text)) {
			found = m
			choices = append(choices, idAndState(m))
		}
	}
	switch len(choices) {
	case 0:
		return found, fmt.Errorf("%w %q; see `edgeraft members list`", ErrNoMember, text)
	case 1:
		return found, nil
	}
	return api.Member{}, fmt.Errorf("%w: %q could be %s; give the ID", ErrAmbiguous, text, strings.Join(choices, " or "))
}

// idAndState tells a dead member from the namesake that has replaced it.
func idAndState(m api.Member) string {
	if m.State == "" {
		return m.ID
	}
	return m.ID + " (" + m.State + ")"
}

// PickName returns the name of the service or lock that a typed text means, or the text if none fits.
func PickName(status api.Status, text string) (string, error) {
	var names []string
	for _, s := range status.Services {
		names = append(names, s.Name)
	}
	found := parse.Name(text, ".service", names)
	switch len(found) {
	case 0:
		return text, nil
	case 1:
		return names[found[0]], nil
	}
	return "", fmt.Errorf("%w: %q could be %s or %s", ErrAmbiguous, text, names[found[0]], names[found[1]])
}
