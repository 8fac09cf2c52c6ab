package health

import (
	"cmp"
	"fmt"
	"path"

	"github.com/edgeraft/edgeraft/internal/service/filestatus"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// fileProblem is a reported problem whose texts are safe to print.
type fileProblem struct {
	copy, lock, device, dir, files, why string
}

// aboutFiles returns the rule for one kind of problem.
func aboutFiles(kind filestatus.Kind, describe func(fileProblem) found) func(*Facts) []found {
	return func(f *Facts) (all []found) {
		for _, r := range f.Files {
			for _, p := range r.Problems {
				if p.Kind == kind {
					problem := f.fileProblem(r, p)
					x := describe(problem)
					x.subject = problem.lock + ":" + cmp.Or(r.Member, problem.device) + ":" + format.Printable(path.Join(r.Dir, p.File))
					all = append(all, x)
				}
			}
		}
		return all
	}
}

func (f *Facts) fileProblem(r filestatus.Report, p filestatus.Problem) fileProblem {
	device := cmp.Or(r.Device, "the last owner")
	if r.Member != "" {
		device = f.nameOf(r.Member)
	}
	files := cmp.Or(path.Join(r.Dir, p.File), "its files")
	if p.More > 0 {
		files += fmt.Sprintf(" and %d more", p.More)
	}
	safe := format.Printable
	return fileProblem{copy: safe(r.Name), lock: safe(r.Lock), device: safe(device), dir: safe(r.Dir), files: safe(files), why: safe(p.Why)}
}

func filesBehind(p fileProblem) found {
	x := found{
		text:   fmt.Sprintf("Only %s has the newest version of %s.", p.device, p.files),
		detail: fmt.Sprintf("It is not copied: %s. Remove the cause, or list files that need no copy in .edgeraftignore.", p.why),
		next:   format.Command("sudo nano %s", path.Join(p.dir, ".edgeraftignore")) + "   (on " + p.device + ")",
	}
	if p.lock != "" {
		x.text = fmt.Sprintf("%s cannot move: only %s has the newest version of %s.", p.lock, p.device, p.files)
		x.detail += " To copy a larger folder, type there: " + format.Command("sudo edgeraft service add %s --data %s --on-stop wait", p.lock, p.dir) +
			" (with `edgeraft lock`: --data in place of --files)."
		x.detail += " If that version is lost for good, type: " + format.Command("sudo edgeraft files accept %s", p.copy)
	}
	return x
}

func filesRestored(p fileProblem) found {
	return found{
		text:   fmt.Sprintf("%s has not got the restored files of %s yet.", p.lock, p.dir),
		detail: "It gets them at its next start. Until then its changes are not copied, and then they are moved aside.",
		next:   format.Command("sudo systemctl restart %s", p.lock) + "   (on " + p.device + "; or restart its `edgeraft lock`)",
	}
}

func filesConflict(p fileProblem) found {
	return found{
		text: fmt.Sprintf("%s began with an empty folder, but %s has other files in %s.", p.lock, p.device, p.dir),
		detail: fmt.Sprintf("To use the files of %s, stop the service on the other devices, and type: %s", p.device,
			format.Command("sudo edgeraft files remove %s", p.copy)),
		next: format.Command("sudo edgeraft files accept %s", p.copy) + "   (to use the files of the cluster)",
	}
}

func filesDisplaced(p fileProblem) found {
	return found{
		text:   fmt.Sprintf("%s runs without the data that %s keeps in %s.", p.lock, p.device, p.files),
		detail: "They were too large to copy, and another device has written its own version. Stop the service, and move them back or delete them.",
		next:   format.Command("sudo ls -lR %s", path.Join(p.dir, ".edgeraft/displaced")) + "   (on " + p.device + ")",
	}
}

func filesLeftOut(p fileProblem) found {
	return found{
		text:   fmt.Sprintf("%s does not copy %s: %s.", p.device, p.files, p.why),
		detail: "If the other devices need it, create it there. A line in .edgeraftignore ends this note.",
		next:   format.Command("sudo nano %s", path.Join(p.dir, ".edgeraftignore")) + "   (on " + p.device + ")",
	}
}
