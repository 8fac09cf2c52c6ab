package health

import (
	"fmt"

	"github.com/edgeraft/edgeraft/internal/sys/format"
)

func objectDiffers(f *Facts) (all []found) {
	for _, o := range f.Status.Objects {
		var names []string
		for _, id := range o.Differing {
			names = append(names, f.nameOf(id))
		}
		if len(names) > 0 {
			all = append(all, found{
				text:   fmt.Sprintf("The object %s has another state on %s than its checkpoint.", o.Name, list(names)),
				detail: "Its code was changed without a new version, or a command does not do the same on each device. A program that restarts takes the checkpoint.",
				next:   "edgeraft objects list   (then correct the program, and restart it on each device)",
			})
		}
	}
	return all
}

// objectUnsaved warns when the commands have used half of the room that is left after a checkpoint fell due.
func objectUnsaved(f *Facts) (all []found) {
	for _, o := range f.Status.Objects {
		if o.CommandBytes > (o.CheckpointBytes+o.LimitBytes)/2 {
			all = append(all, found{
				text:   fmt.Sprintf("No program stores a checkpoint of the object %s, which takes no more commands at %s.", o.Name, format.Size(uint64(o.LimitBytes))),
				detail: "Its program does not run, its state is too large or no JSON, or the cluster has no room. No command is dropped.",
				next:   "edgeraft objects list   (then start its program, and read its log)",
			})
		}
	}
	return all
}
