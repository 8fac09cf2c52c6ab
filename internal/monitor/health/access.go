package health

import (
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// accessFailed explains the first problem. Its command lists all of them.
func accessFailed(f *Facts) []found {
	problems := f.Device.AccessProblems
	if len(problems) == 0 {
		return nil
	}
	first := slices.Min(slices.Collect(maps.Keys(problems)))
	return f.when(true, "A grant on "+f.self()+" is not in force.",
		"The reason: "+format.Printable(problems[first])+".", "sudo edgeraft access list   (on "+f.self()+")")
}
