package install

import (
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

var globEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

// copiedFile is a file that defines the Compose project, and is replicated. Through it, any member could
// choose what root runs here.
type copiedFile struct {
	folder string // of --data
	inner  string // its path within the folder, from a slash
}

func (f copiedFile) pattern() string { return globEscaper.Replace(f.inner) }

func (d *draft) copiedProjectFiles() (all []copiedFile) {
	if d.Spec.Compose == "" {
		return nil
	}
	layout := failover.DataLayout(d.Spec)
	for _, file := range compose.DefiningFiles(d.Spec) {
		file = conffile.Resolve(file)
		for _, folder := range d.Spec.Data {
			if inner := strings.TrimPrefix(file, folder); fspath.Within(file, folder) && !layout.Excludes("0"+inner) {
				all = append(all, copiedFile{folder, inner})
			}
		}
	}
	return all
}

// excludeProjectFiles leaves the project's files out of the folders that --data auto has chosen. A pattern
// applies to all folders, so it must not hit the file of another one.
func (d *draft) excludeProjectFiles() {
	for _, f := range d.copiedProjectFiles() {
		hitsOther := slices.ContainsFunc(d.Spec.Data, func(folder string) bool {
			return folder != f.folder && failover.Missing([]string{folder + f.inner}) == nil
		})
		if slices.Contains(d.chosen, f.folder) && !hitsOther && !slices.Contains(d.Spec.Exclude, f.pattern()) {
			d.Spec.Exclude = append(slices.Clone(d.Spec.Exclude), f.pattern())
			d.note("%s is left out of the copy, because it decides what root runs.", f.folder+f.inner)
		}
	}
}

func (d *draft) noteProjectFiles() {
	for _, f := range d.copiedProjectFiles() {
		d.note("%s is copied with the data, so any member can change what root runs. To leave it out, add: --exclude %s", f.folder+f.inner, format.Word(f.pattern()))
	}
}
