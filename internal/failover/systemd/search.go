package systemd

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
)

// tie is a dependency, with the names of its properties at both ends (systemd.unit(5)).
type tie struct {
	forward, reverse string
	needs            bool // the dependent cannot do without
}

// ties has those with needs first.
var ties = []tie{
	{"Requires", "RequiredBy", true},
	{"Requisite", "RequisiteOf", true},
	{"BindsTo", "BoundBy", true},
	{"PartOf", "ConsistsOf", false},
	{"Wants", "WantedBy", false},
}

// anyInstance stands for all instances of a template, because systemd loads no template by itself.
const anyInstance = "@edgeraft-any."

// hop is the way in which the search has reached a unit.
type hop int

const (
	ownUnit  hop = iota
	umbrella     // it stands for a unit of the service, as postgresql.service does
	indirect     // it needs one of those
)

// follows reports whether a unit with this tie to the reached one depends on the service.
func (h hop) follows(unit string, t tie) bool {
	switch kind := filepath.Ext(unit); {
	case kind == ".target":
		return t.needs
	case h == indirect:
		return t.needs && kind == ".service"
	case h == umbrella && t.forward == "PartOf": // another database cluster, for example
		return false
	default:
		return kind == ".service" || kind == ".timer"
	}
}

type reached struct {
	name    string
	hop     hop
	own     string // the unit of the service to which it leads
	guarded bool   // it may be skipped, which systemd counts as started
}

// dependentSearch keeps its first error, because a part of the answer would take the guards from the other jobs.
type dependentSearch struct {
	manager  *Manager
	spec     service.Spec
	mentions mentions
	inside   []string // the units of the service and their umbrellas
	queue    []reached
	found    []Dependent
	started  []string // by makeUpStarts
	err      error
}

// unitDirs returns the folders in which systemd looks for unit files.
func (m *Manager) unitDirs(ctx context.Context) ([]string, error) {
	p := m.properties(ctx, managerPath)
	dirs := property[[]string](p, "Manager", "UnitPath")
	if p.err != nil {
		return nil, fmt.Errorf("ask systemd for its folders: %w", p.err)
	}
	return slices.DeleteFunc(dirs, func(dir string) bool { return dir == "/run/systemd/transient" }), nil
}

// Dependents returns the units of this device that depend on a service, without those that a person has accepted.
func (m *Manager) Dependents(ctx context.Context, spec service.Spec) ([]Dependent, error) {
	if len(spec.Units) == 0 {
		return nil, nil
	}
	dirs, err := m.unitDirs(ctx)
	if err != nil {
		return nil, err
	}
	s := dependentSearch{manager: m, spec: spec, mentions: readMentions(dirs)}
	for _, name := range spec.Units {
		s.begin(ctx, name)
	}
	for i := 0; i < min(len(s.queue), maxDependents); i++ {
		s.visit(ctx, s.queue[i])
	}
	if s.err != nil {
		return nil, fmt.Errorf("find the units that depend on %s: %w", spec.Name, s.err)
	}
	slices.SortFunc(s.found, func(a, b Dependent) int { return cmp.Compare(a.Name, b.Name) })
	return s.found, nil
}

// load returns zero values for a unit that is missing, masked or faulty.
func (s *dependentSearch) load(ctx context.Context, name string) (state, *properties) {
	var rows []state // none for a file whose name is not that of a unit
	if s.err == nil {
		s.err = s.manager.call(ctx, "ListUnitsByNames", []string{name}).Store(&rows)
	}
	if len(rows) != 1 || rows[0].Load != "loaded" {
		return state{Active: "inactive"}, &properties{get: func(string, string, any) {}}
	}
	p := s.manager.properties(ctx, rows[0].Path)
	return rows[0], &properties{get: func(kind, name string, value any) {
		p.get(kind, name, value)
		s.err = cmp.Or(s.err, p.err)
	}}
}

func (s *dependentSearch) begin(ctx context.Context, own string) {
	s.inside = append(s.inside, own)
	s.queue = append(s.queue, reached{own, ownUnit, own, false})
	_, p := s.load(ctx, own)
	for _, name := range property[[]string](p, "Unit", "PartOf") {
		if filepath.Ext(name) != ".service" {
			continue
		}
		// A unit may also be a part of a firewall, only to restart with it.
		itsOwn := slices.Contains(leaders(p), name) || name == stem(own)+".service"
		if _, whole := s.load(ctx, name); itsOwn && property[string](whole, "Service", "Type") == "oneshot" {
			s.inside = append(s.inside, name)
			s.queue = append(s.queue, reached{name, umbrella, own, false})
		}
	}
}

func (s *dependentSearch) visit(ctx context.Context, at reached) {
	for _, name := range s.candidates(ctx, at.name) {
		unit, p := s.load(ctx, name)
		if slices.Contains(s.inside, unit.Name) || s.accepted(unit.Name) {
			continue
		}
		i := slices.IndexFunc(ties, func(t tie) bool {
			return at.hop.follows(unit.Name, t) && slices.Contains(property[[]string](p, "Unit", t.forward), at.name)
		})
		if i < 0 || isListener(unit.Name) {
			continue
		}
		guarded := at.guarded
		if filepath.Ext(unit.Name) != ".target" {
			guarded = s.add(ctx, unit, p, at, ties[i]).Guarded()
		}
		// What needs a target of the boot, or a unit of another service, does not mean this service.
		endsHere := gated(unit.Name) || property[bool](p, "Unit", "AllowIsolate")
		if endsHere || !ties[i].needs {
			continue
		}
		if next := (reached{unit.Name, indirect, at.own, guarded}); !slices.Contains(s.queue, next) {
			s.queue = append(s.queue, next)
		}
	}
}

func (s *dependentSearch) accepted(unit string) bool {
	names := []string{unit, templateOf(unit)}
	return slices.ContainsFunc(s.spec.Meant, func(meant string) bool {
		return slices.Contains(names, meant) || slices.Contains(names, meant+".service")
	})
}

// templateOf returns "" for a unit that is no instance.
func templateOf(unit string) string {
	if !strings.Contains(unit, "@") {
		return ""
	}
	return stem(unit) + "@" + filepath.Ext(unit)
}

// candidates returns the units that may depend on one.
func (s *dependentSearch) candidates(ctx context.Context, unit string) (all []string) {
	_, p := s.load(ctx, unit)
	for _, t := range ties {
		all = append(all, property[[]string](p, "Unit", t.reverse)...)
	}
	_, instance, _ := strings.Cut(strings.TrimSuffix(unit, filepath.Ext(unit)), "@")
	for _, alias := range property[[]string](p, "Unit", "Names") {
		for _, name := range s.mentions[stem(alias)] {
			all = append(all, strings.Replace(name, "@.", anyInstance, 1))
			if instance != "" { // as in Requires=postgresql@%i.service
				all = append(all, strings.Replace(name, "@.", "@"+instance+".", 1))
			}
		}
	}
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), maxDependents)]
}

func (s *dependentSearch) add(ctx context.Context, unit state, p *properties, at reached, t tie) *Dependent {
	name := strings.Replace(unit.Name, anyInstance, "@.", 1)
	i := slices.IndexFunc(s.found, func(d Dependent) bool { return d.Name == name })
	if i < 0 {
		i = len(s.found)
		facts := s.factsOf(ctx, unit, p)
		s.found = append(s.found, Dependent{Name: name, On: at.name, Triggers: facts.triggers, Job: facts.isJob(), Enabled: facts.enabled(), asks: facts.asks})
	}
	d := &s.found[i]
	d.Needs = d.Needs || t.needs
	if at.guarded && !gated(unit.Name) {
		d.behindJob = !property[bool](p, "Unit", "Transient")
	}
	if !d.Guarded() || slices.Contains(d.awaits, at.own) {
		return d
	}
	// A job that prepares the start of the unit cannot also wait for it.
	if t.needs && !slices.Contains(s.manager.reach(ctx, unit.Name, "Before"), at.own) {
		d.awaits = append(d.awaits, at.own)
	}
	return d
}

func (s *dependentSearch) factsOf(ctx context.Context, unit state, p *properties) dependentFacts {
	f := dependentFacts{runs: !unit.down(), supervised: gated(unit.Name), installed: isEnabled(p), transient: property[bool](p, "Unit", "Transient")}
	for _, name := range slices.Concat(property[[]string](p, "Unit", "WantedBy"), property[[]string](p, "Unit", "RequiredBy")) {
		f.comesAlong = f.comesAlong || slices.Contains(s.inside, name)
		if filepath.Ext(name) == ".target" {
			target, _ := s.load(ctx, name)
			f.inActiveTarget = f.inActiveTarget || !target.down()
		}
	}
	if filepath.Ext(unit.Name) != ".service" {
		return f
	}
	f.oneshot = property[string](p, "Service", "Type") == "oneshot"
	f.stays = property[bool](p, "Service", "RemainAfterExit") || property[string](p, "Service", "Restart") == "always"
	for _, c := range property[[]execCommand](p, "Service", "ExecCondition") {
		f.asks = f.asks || slices.Equal(c.Args[min(1, len(c.Args)):], []string{"service", "holds", s.spec.Name})
	}
	triggers := append(property[[]string](p, "Unit", "TriggeredBy"), strings.TrimSuffix(unit.Name, ".service")+".timer") // that one may not be loaded
	slices.Sort(triggers)
	for _, name := range slices.Compact(triggers) {
		trigger, its := s.load(ctx, name)
		if slices.Contains(property[[]string](its, "Unit", "Triggers"), unit.Name) {
			f.triggers = append(f.triggers, strings.Replace(name, anyInstance, "@.", 1))
			armed := !trigger.down() || isEnabled(its)
			f.triggered = f.triggered || armed
		}
	}
	return f
}

func isEnabled(p *properties) bool { return property[string](p, "Unit", "UnitFileState") == "enabled" }
