package service

import (
	"strconv"
	"strings"
	"testing"
)

func wiki(change func(*Spec)) Spec {
	s := Spec{Name: "wiki", Units: []string{"postgresql@15-main.service"}, Data: []string{"/srv/wiki"}, Address: "10.0.0.5/24"}
	change(&s)
	return s
}

func unchanged(*Spec) {}

func TestValidate(t *testing.T) {
	if err := Validate(wiki(unchanged)); err != nil {
		t.Fatal(err)
	}
	for what, change := range map[string]func(*Spec){
		"a name that is a path": func(s *Spec) { s.Name = "../x" },
		"a unit that is a path": func(s *Spec) { s.Units = []string{"../x.service"} },
		"a unit with a line":    func(s *Spec) { s.Units = []string{"x.service\nExecStart=/x.service"} },
		"a template":            func(s *Spec) { s.Units = []string{"x@.service"} },
		"a supervisor":          func(s *Spec) { s.Units = []string{SupervisorUnit("x")} },
		"a unit twice":          func(s *Spec) { s.Units = []string{"x.service", "x.service"} },
		"nothing to run":        func(s *Spec) { s.Units = nil },
		"a relative folder":     func(s *Spec) { s.Data = []string{"data"} },
		"a disguised folder":    func(s *Spec) { s.Files = []string{"/srv/../etc"} },
		"a carriage return":     func(s *Spec) { s.Check = "/bin/ok\r" },
		"a check of the status": func(s *Spec) { s.Check = "(hidden)" },
		"stopped and pinned":    func(s *Spec) { s.Stopped, s.PinnedTo = true, "a" },
	} {
		if Validate(wiki(change)) == nil {
			t.Errorf("%s is valid", what)
		}
	}
}

func TestTooManyLinksAreNamed(t *testing.T) {
	s := wiki(func(s *Spec) { s.DataLinks = map[string]string{} })
	for i := range MaxFolders + 1 {
		s.DataLinks["/srv/"+strconv.Itoa(i)] = "/mnt/wiki"
	}
	if err := Validate(s); err == nil || !strings.Contains(err.Error(), "17 links") {
		t.Error(err)
	}
}

func TestConflict(t *testing.T) {
	for shared, other := range map[string]Spec{
		"postgresql": {Units: []string{"postgresql@15-main.service"}},
		"/srv/wiki":  {Data: []string{"/srv"}},
		"10.0.0.5":   {Address: "10.0.0.5/16"},
	} {
		if err := Conflict(wiki(unchanged), other); err == nil || !strings.Contains(err.Error(), shared) {
			t.Errorf("%s: %v", shared, err)
		}
	}
	if err := Conflict(wiki(unchanged), Spec{Data: []string{"/srv/wiki2"}, Address: "10.0.0.50/24"}); err != nil {
		t.Error(err)
	}
}
