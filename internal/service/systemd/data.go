package systemd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
)

// dataFolders guesses where a unit keeps its data: where it says so, and where Debian puts it.
func dataFolders(p *properties, name string) []string {
	const state = "/var/lib"
	base, _, _ := strings.Cut(strings.TrimSuffix(name, ".service"), "@")
	folders := []string{filepath.Join(state, base)}
	for _, dir := range property[[]string](p, "Service", "StateDirectory") {
		folders = append(folders, filepath.Join(state, dir))
	}
	for _, dir := range property[[]string](p, "Service", "ReadWritePaths") {
		if dir = strings.TrimLeft(dir, "-+"); service.Within(dir, state) || service.Within(dir, "/srv") {
			folders = append(folders, dir)
		}
	}
	if dir := strings.TrimLeft(property[string](p, "Service", "WorkingDirectory"), "-!"); filepath.IsAbs(dir) {
		folders = append(folders, filepath.Join(dir, "data"))
	}
	slices.Sort(folders)
	return slices.DeleteFunc(slices.Compact(folders), func(dir string) bool {
		info, err := os.Stat(dir)
		return err != nil || !info.IsDir()
	})
}
