package supervisor

import (
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// missingLinks names the paths at which a unit would find other data than the copy on this device.
func missingLinks(spec service.Spec) (all profile.Differences) {
	for _, link := range slices.Sorted(maps.Keys(spec.DataLinks)) {
		target := spec.DataLinks[link]
		written, _ := os.Readlink(link) // it also tells before the copy has brought the target
		if written == target || failover.SameFolder(link, target) {
			continue
		}
		command := format.Command("sudo ln -sT %s %s", target, link)
		text := fmt.Sprintf("%s does not lead to the copy in %s; there, add a bind mount to /etc/fstab, or (not for StateDirectory=) "+
			"clear its place and type `%s`", link, target, command)
		all = append(all, profile.Difference{Weight: profile.CannotStart, Subject: link, Text: text})
	}
	return all
}

// unknownLinks names the first link of the holder that the definition lacks, so that no standby looks for it.
func unknownLinks(spec service.Spec, found map[string]string) []api.ServiceWarning {
	for _, link := range slices.Sorted(maps.Keys(found)) {
		if _, known := spec.DataLinks[link]; known || service.Meant(spec, link) {
			continue
		}
		return []api.ServiceWarning{{
			Cause: api.CauseUnknownLink, Subject: link,
			Text: fmt.Sprintf("%s leads to its data, and a standby without that link may start on other files", format.Printable(link)),
			Next: format.Command("sudo edgeraft service add %s   or, if the program does not use it: --accept %s", spec.Name, link),
		}}
	}
	return nil
}
