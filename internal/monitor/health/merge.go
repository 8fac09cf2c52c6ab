package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
)

// maxNamed limits the further services that the detail of a finding names.
const maxNamed = 8

// extent tells what one cause may hit, and so what is one finding.
type extent int

const (
	onePlace extent = iota // one service on one device
	wholeService
	wholeDevice
	wholeCluster
)

// stagesOfCauses has the codes that are stages of one trouble.
var stagesOfCauses = map[string]string{
	"disk_low":       api.CauseDiskFull,
	"disk_full":      api.CauseDiskFull,
	"member_silent":  api.CauseAbsent,
	"member_missing": api.CauseAbsent,
	"member_gone":    api.CauseAbsent,
	"member_drained": api.CauseDrained,
}

func causeOfCode(code string) string { return cmp.Or(stagesOfCauses[code], code) }

// identity returns the cause and the subject of an api.Finding. It has the IDs of devices, because a label changes
// when a namesake joins.
func (x found) identity(code string, members []api.Member) reason.Reason {
	device := IDOf(members, x.device)
	var obstructed []string
	for _, label := range x.obstructed {
		obstructed = append(obstructed, IDOf(members, label))
	}
	slices.Sort(obstructed)
	var parts []string
	switch x.extent {
	case onePlace:
		parts = []string{x.service, device}
	case wholeService:
		parts = []string{x.service}
	case wholeDevice:
		parts = []string{device}
	case wholeCluster:
	}
	parts = slices.DeleteFunc(append(parts, strings.Join(obstructed, ","), x.subject), func(part string) bool { return part == "" })
	return reason.Reason{Cause: cmp.Or(x.cause, causeOfCode(code)), Subject: strings.Join(parts, ":")}
}

// hit is what a rule has found in one place.
type hit struct {
	found
	code, level string
	why         reason.Reason
}

// mergeByCause returns one finding for each cause, and below it one for each kind of effect. Effects keep their codes,
// because alert rules select by those.
func mergeByCause(hits []hit) []api.Finding {
	type key struct {
		why           reason.Reason
		level, effect string
	}
	var order []key
	groups := map[key][]hit{}
	for _, h := range hits {
		k := key{why: h.why, level: h.level}
		if h.effect {
			k.effect = h.code
		}
		if groups[k] == nil {
			order = append(order, k)
		}
		groups[k] = append(groups[k], h)
	}
	all := []api.Finding{}
	for _, k := range order {
		cause := key{why: k.why, level: k.level}
		for _, next := range []key{cause, k} {
			if group := groups[next]; group != nil {
				all = append(all, merge(group))
				delete(groups, next)
			}
		}
	}
	return all
}

// merge tells of the first hit in full, and names the others.
func merge(group []hit) api.Finding {
	first := group[0]
	x := api.Finding{
		Code: first.code, Level: first.level, Cause: first.why.Cause, Subject: first.why.Subject, Device: first.device, Service: first.service,
		Text: first.text, Detail: first.detail, Next: first.next, Also: first.also,
	}
	services := distinct(group, func(h hit) string { return h.service })
	devices := distinct(group, func(h hit) string { return h.device })
	others := slices.DeleteFunc(distinct(group, hit.place), func(place string) bool { return place == first.place() })
	if len(others) == 0 {
		return x
	}
	if !slices.Equal(services, x.Hits()) {
		x.Services = services
		x.Next = cmp.Or(first.nextForAll, x.Next)
	}
	if first.title != nil {
		x.Text = first.title(nameOrCount(services, "services"), nameOrCount(devices, "devices"))
	}
	if first.effect { // its detail may name no service, and may end with an error text
		x.Detail = "This concerns " + listSome(services) + "."
		if first.detail != "" {
			x.Detail += " For " + first.service + ": " + first.detail
		}
		return x
	}
	x.Detail = strings.TrimSpace(x.Detail + " This also concerns " + listSome(others) + ".")
	if first.service != "" && first.nextForAll == "" {
		x.Detail += " The command is for " + first.place() + ", and the next one may differ."
	}
	return x
}

// place is empty for a hit that is about no service.
func (h hit) place() string {
	if h.service == "" || h.device == "" {
		return h.service
	}
	return h.service + " on " + h.device
}

// distinct returns the sorted values that are not empty.
func distinct(group []hit, value func(hit) string) (all []string) {
	for _, h := range group {
		if v := value(h); v != "" {
			all = append(all, v)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// nameOrCount keeps a title short.
func nameOrCount(names []string, plural string) string {
	if len(names) == 1 {
		return names[0]
	}
	return fmt.Sprint(len(names), " ", plural)
}

func listSome(names []string) string {
	if len(names) <= maxNamed {
		return list(names)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
}
