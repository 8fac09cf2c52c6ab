package partsim

import (
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// Setup is a service with a data folder.
type Setup struct {
	Name   string
	Units  bool   // and not a Compose project
	Latest bool   // the files name app:latest, and not app:${TAG}
	Parts  []Part // each comes after those that it names
}

// Part is a unit or a container. Its program exits with 0 at SIGTERM, unless it is a job.
type Part struct {
	Name      string
	Image     string // "app" has the versions 1 to Versions in its label; any other has only the tag 1
	Restart   string // the policy, or ""
	Job       bool   // it works for two seconds, and exits with 0
	Checked   bool   // it has a health check
	Uses      string // the program exits with 1 while this part does not run
	Hooked    bool   // it has a pre_start hook
	Network   string // the part whose network it shares
	DependsOn []reconcile.Need

	Requires, PartOf, Wants string // each with After=
}

// Versions is the last version of the image "app".
const Versions = 3

// Setups has the services for which Calm makes histories.
var Setups = []Setup{
	{Name: "single", Parts: []Part{{Name: "app", Image: "app", Restart: "always"}}},
	{Name: "web", Parts: webParts},
	{Name: "web-latest", Latest: true, Parts: webParts},
	{Name: "shop", Parts: shopParts},
	{Name: "shop-latest", Latest: true, Parts: shopParts},
	{Name: "unit", Units: true, Parts: []Part{{Name: "db", Restart: "always"}}},
	{Name: "units", Units: true, Parts: []Part{
		{Name: "db", Restart: "always"},
		{Name: "app", Restart: "always", Requires: "db"},
		{Name: "worker", PartOf: "app"},
		{Name: "proxy", Restart: "always", Wants: "app"},
	}},
}

// allSetups adds those that are only simulated.
var allSetups = append(slices.Clip(Setups), Setup{Name: "tools", Latest: true, Parts: []Part{
	{Name: "db", Image: "db", Restart: "unless-stopped"},
	{Name: "app", Image: "app", Restart: "unless-stopped", Hooked: true},
	{Name: "side", Image: "db", Restart: "on-failure", Network: "db", DependsOn: []reconcile.Need{{Name: "db"}}},
}}, Setup{Name: "forum", Latest: true, Parts: []Part{
	{Name: "db", Image: "db", Restart: "unless-stopped"},
	{Name: "migrate", Image: "tool", Job: true},
	{Name: "app", Image: "app", Restart: "unless-stopped", DependsOn: []reconcile.Need{{Name: "migrate", Until: reconcile.Completed}}},
}})

var webParts = []Part{
	{Name: "db", Image: "db", Restart: "unless-stopped"},
	{Name: "app", Image: "app", Restart: "unless-stopped", Uses: "db", DependsOn: []reconcile.Need{{Name: "db"}}},
	{Name: "side", Image: "db", Restart: "always"},
}

var shopParts = []Part{
	{Name: "db", Image: "db", Restart: "unless-stopped", Checked: true},
	{Name: "migrate", Image: "app", Job: true, DependsOn: []reconcile.Need{{Name: "db", Until: reconcile.Healthy}}},
	{Name: "app", Image: "app", Restart: "unless-stopped", DependsOn: []reconcile.Need{{Name: "migrate", Until: reconcile.Completed}}},
	{Name: "side", Image: "db", Restart: "unless-stopped"},
}

// needs returns the parts that Compose or systemd starts with this one.
func (p Part) needs() []string {
	names := []string{p.Requires, p.Wants}
	for _, need := range p.DependsOn {
		names = append(names, need.Name)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

func (s Setup) names() (names []string) {
	for _, p := range s.Parts {
		names = append(names, p.Name)
	}
	return names
}

// withNeeds adds what a start of these parts starts.
func (s Setup) withNeeds(names ...string) []string {
	for _, p := range slices.Backward(s.Parts) {
		if slices.Contains(names, p.Name) {
			names = slices.Concat(names, p.needs())
		}
	}
	return s.inOrder(names)
}

// withBound adds the units that systemd stops with these.
func (s Setup) withBound(names ...string) []string {
	for _, p := range s.Parts {
		if slices.Contains(names, p.Requires) || slices.Contains(names, p.PartOf) {
			names = append(slices.Clip(names), p.Name)
		}
	}
	return s.inOrder(names)
}

func (s Setup) inOrder(names []string) []string {
	return slices.DeleteFunc(s.names(), func(name string) bool { return !slices.Contains(names, name) })
}
