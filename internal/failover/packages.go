package failover

import (
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// A package may migrate the data as an image may, so the definition of a service with folders has those of its holder.

// PackagesOf returns what the definition keeps of the packages of a device.
func PackagesOf(p profile.Profile) (all []api.UsedImage) {
	for _, part := range p.Parts {
		if part.Kind == profile.Unit && part.Program.Name != "" {
			all = append(all, ImageOf(part.Name, part.Program))
		}
	}
	return all
}

func isOlderPackage(used []api.UsedImage, installed api.UsedImage) bool {
	before, _ := imageIn(used, installed.Part)
	return programOf(installed).OlderRelease(programOf(before))
}

// CheckPackages returns an error for the first package that must not start on the data by itself.
func CheckPackages(s service.Spec, installed []api.UsedImage) error {
	for _, p := range installed {
		if !isOlderPackage(s.Packages, p) || service.Meant(s, p.Name) {
			continue
		}
		used, _ := imageIn(s.Packages, p.Part)
		return fmt.Errorf("its package %s (%s) is older than the one that has used the data (%s), so upgrade it there. If older ones may run: %s",
			p.Name, p.Version, used.Version, format.Command("sudo edgeraft service add %s --accept %s", s.Name, p.Name))
	}
	return nil
}

// RecordPackages puts the packages of the holder into its definition. An older one counts only once rolledBack says
// that the standbys have the data on which it runs.
func RecordPackages(s *service.Spec, installed []api.UsedImage, rolledBack func() bool) (changed bool) {
	counted := slices.DeleteFunc(slices.Clone(installed), func(p api.UsedImage) bool { return isOlderPackage(s.Packages, p) && !rolledBack() })
	s.Packages, changed = WithImages(s.Packages, counted, s.Units)
	return changed
}
