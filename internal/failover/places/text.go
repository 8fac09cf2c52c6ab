package places

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// reasons has a clause for each Clue, in their order.
var reasons = []string{
	"it is a writable mount",
	"the program has files there open for writing",
	"it is its StateDirectory",
	"it belongs to its user",
	"the unit may write there",
	"its command or configuration names it",
	"the program works there",
	"its package has made it",
	"it has the program's name",
}

func (c Clue) reason() string {
	for i, reason := range reasons {
		if c&(1<<i) != 0 {
			return reason
		}
	}
	return ""
}

func dataFlag(p Place) string { return "--data " + format.Word(p.Path) }

// Label names a place for people.
func (p Place) Label() string {
	if p.Anonymous || p.Path == "" {
		return format.Printable(cmp.Or(p.Target, p.Path))
	}
	return format.Printable(p.Path)
}

// Text returns a sentence for `service add`. chosen is true if --data auto has just taken the place.
func (d Decision) Text(chosen bool) string {
	switch {
	case chosen:
		return fmt.Sprintf("%s: --data auto has chosen %s, because %s.", d.Part, d.Label(), d.Clues.reason())
	case d.Verdict == Follows && d.Why == "":
		return fmt.Sprintf("%s: %s is replicated.", d.Part, d.Label())
	case d.Verdict == Follows:
		return fmt.Sprintf("%s: %s stays behind, as part of a folder that is named here, too.", d.Part, d.Label())
	case d.Verdict == Unknown:
		return fmt.Sprintf("%s: edgeraft cannot tell where it keeps data, because %s.", d.Part, d.Why)
	case d.Verdict == Take, d.Verdict == Ask:
		return d.LossText() + " To copy it, add: " + dataFlag(d.Place)
	}
	return d.LossText()
}

// LossText says that the place stays behind, without the option that copies it.
func (d Decision) LossText() string {
	switch {
	case d.Verdict == Take && !d.Proven():
		return fmt.Sprintf("%s: %s stays behind at a failover. It has no data yet, but the program may save there when it stops.", d.Part, d.Label())
	case d.Verdict == Take:
		return fmt.Sprintf("%s: the data in %s stays behind at a failover.", d.Part, d.Label())
	}
	return fmt.Sprintf("%s: %s stays behind, because %s", d.Part, d.Label(), sentence(d.Why))
}

// sentence adds a full stop, unless a person may copy the last word.
func sentence(text string) string {
	if strings.Contains(text, "add: --data") {
		return text
	}
	return text + "."
}

// Question is what a person has to answer for the verdict Ask.
func (d Decision) Question() string {
	return fmt.Sprintf("%s uses %s, and %s. Shall each standby keep a copy?", d.Part, d.Label(), d.Why)
}
