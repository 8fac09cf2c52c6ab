package systemd

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// The titles of the recipes that bench/programs.sh types. TestRecipes types all others.
const (
	RecipeHomeProject = "Home Assistant"
	RecipeHomeUnit    = "Home Assistant as a unit"
	RecipeZigbee      = "Zigbee2MQTT"
)

// page returns a page of the manual. It changes only the network of the addresses.
func (s *Site) page(name string) string {
	text, err := os.ReadFile("../../docs/" + name)
	if err != nil {
		s.T.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "192.168.1.", "10.77.0.")
}

// Between returns the text of a page between two marks.
func (s *Site) Between(page, from, to string) string {
	_, text, found := strings.Cut(s.page(page), from)
	if !found {
		s.T.Fatalf("%s has no %q", page, from)
	}
	text, _, _ = strings.Cut(text, to)
	return text
}

// TypeRecipe runs the commands of a section of docs/failover/recipes.md as the user pi.
func (s *Site) TypeRecipe(title string) {
	places := map[string][]*Machine{"# on each device": s.Machines, "# on the first device": s.Machines[:1], "# on each standby": s.Machines[1:]}
	for i, block := range strings.Split(s.Between("failover/recipes.md", "\n## "+title+"\n", "\n## "), "```\n") {
		if i%2 == 0 {
			continue
		}
		var where []*Machine
		for line := range strings.Lines(block) {
			line = strings.TrimSpace(line)
			if strings.HasPrefix(line, "#") {
				where = places[line]
				continue
			}
			if len(where) == 0 {
				s.T.Fatalf("the page does not say where to type: %s", line)
			}
			said := s.On(where, "runuser --login pi --command "+format.Quoted(line))
			s.T.Logf("$ %s\n%s", line, said[0])
		}
	}
}

// AwaitCopies waits until the standbys have all changes up to now. A power cut may lose later ones.
func (s *Site) AwaitCopies(name string) {
	holder := s.Holder(name)
	found := s.AwaitState(holder, name, "has two standbys", func(found api.Service) bool { return len(found.Standbys) == 2 })
	agent := holder.Client()
	defer agent.Close()
	now := time.Now()
	for _, b := range found.Standbys {
		lab.Eventually(s.T, b.DeviceName+" has the data of "+name, SiteTime, func() error {
			holder.Says("date >" + found.Spec.Data[0] + "/mark")
			has, err := replica.Describe(s.T.Context(), agent, name, b.Device)
			if err == nil && !has.Time.After(now) {
				err = fmt.Errorf("its copy is from %v", has.Time)
			}
			return Paced(err)
		})
	}
}
