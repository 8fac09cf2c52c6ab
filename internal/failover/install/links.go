package install

import (
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/places"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/mounts"
)

// hasUnits is also right before a new definition has got the unit of its name.
func hasUnits(spec service.Spec) bool { return len(spec.Units) > 0 || spec.Compose == "" }

// addLink records another path by which a unit may know its data. The mounts of containers are compared with the
// holder's instead.
func addLink(spec *service.Spec, link, target string) {
	if !hasUnits(*spec) || link == target || places.LinkedBySystemd(target) {
		return
	}
	links := map[string]string{}
	maps.Copy(links, spec.DataLinks)
	links[link] = target
	spec.DataLinks = links
}

// observeLinks adds the links that the person has not typed, and drops those that are gone. A device on which the
// service does not run tells nothing of the folders that it has already.
func (d *draft) observeLinks() {
	defined := d.definedData()
	folders := slices.Clone(d.Spec.Data)
	if !d.holds() {
		folders = slices.DeleteFunc(folders, func(folder string) bool { return slices.Contains(defined.Data, folder) })
	}
	candidates := map[string]string{}
	maps.Copy(candidates, d.Spec.DataLinks)
	maps.Copy(candidates, places.Links(d.observed, folders, mounts.Own()))
	d.Spec.DataLinks = nil
	for _, link := range slices.Sorted(maps.Keys(candidates)) {
		target := candidates[link]
		if d.holds() && !failover.SameFolder(link, target) {
			continue
		}
		addLink(&d.Spec, link, target)
		if d.Spec.DataLinks[link] != defined.DataLinks[link] {
			d.note("%s leads to %s, so each standby needs such a link or bind mount, too.", link, target)
		}
	}
}
