package profile

import (
	"fmt"
	"slices"
)

// Weight tells what a Difference means for a standby.
type Weight int

// The weights.
const (
	// Unequal is an older program or other configuration. The standby goes last.
	Unequal Weight = iota
	// CannotStart makes a standby not ready.
	CannotStart
	// OtherData makes a standby not ready, and cannot be accepted.
	OtherData
)

// Difference is one result of a comparison.
type Difference struct {
	Weight Weight
	// Subject is the path, variable or program by which a person accepts the difference.
	Subject string
	Text    string
	// Change says that the standby has a newer or a further setting.
	Change bool
	// Program says that it lies in the program or its architecture, which may not read the holder's data.
	Program bool
}

// Differences has the results of a comparison.
type Differences []Difference

func (all *Differences) add(weight Weight, subject, format string, args ...any) {
	all.addOnce(Difference{Weight: weight, Subject: subject, Text: fmt.Sprintf(format, args...)})
}

func (all *Differences) addChange(subject, format string, args ...any) {
	all.addOnce(Difference{Weight: Unequal, Subject: subject, Text: fmt.Sprintf(format, args...), Change: true})
}

func (all *Differences) addProgram(subject, format string, args ...any) {
	all.addOnce(Difference{Weight: Unequal, Subject: subject, Text: fmt.Sprintf(format, args...), Program: true})
}

func (all *Differences) addOnce(d Difference) {
	if !slices.Contains(*all, d) { // parts may share a file
		*all = append(*all, d)
	}
}

// Without returns the differences that are not meant. A folder stands for all that is in it.
func (all Differences) Without(meant []string) (left Differences) {
	for _, d := range all {
		if d.Weight == OtherData || !below(d.Subject, meant...) {
			left = append(left, d)
		}
	}
	return left
}

// Split returns the differences that make a standby not ready, the heaviest first, and the others.
func (all Differences) Split() (blocking, unequal Differences) {
	for _, d := range all {
		switch d.Weight {
		case OtherData:
			blocking = append(Differences{d}, blocking...)
		case CannotStart:
			blocking = append(blocking, d)
		case Unequal:
			unequal = append(unequal, d)
		}
	}
	return blocking, unequal
}

// maxShown is the number of differences that Summary spells out.
const maxShown = 3

// Summary returns the first differences in one line, or "" if there is none.
func (all Differences) Summary() (text string) {
	for i, d := range all {
		switch {
		case i == maxShown:
			return fmt.Sprintf("%s; and %d more", text, len(all)-i)
		case i > 0:
			text += "; "
		}
		text += d.Text
	}
	return text
}
