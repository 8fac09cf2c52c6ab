package filesync

import (
	"context"
	"slices"
)

// Former has the copies that the cluster may keep of folders that have changed from --files to --data. It
// implements replica.Former.
type Former struct {
	Cluster Cluster
	Lock    string
	Dirs    []string // the folders of --data
	Staying []string // the folders of --files
	Device  string
	Log     func(format string, args ...any)
}

// find returns the folders that have a copy.
func (f Former) find(ctx context.Context) (dirs []string, err error) {
	folders := NewFolders(f.Cluster, f.Lock, f.Dirs, f.Device, f.Log)
	copies, err := folders.copies(ctx)
	if err != nil {
		return nil, err
	}
	for _, l := range folders.all {
		for _, c := range copies {
			kin, err := l.evidenceFor(c, len(f.Dirs) == 1 && len(copies) == 1)
			if err != nil {
				return nil, err
			}
			if kin >= remembered || (kin == plausible && len(f.Staying) == 0) {
				dirs = append(dirs, l.dir)
			}
		}
	}
	return dirs, nil
}

// Fetch takes the folders over as --files would. So it fails if only another device has their newest files.
func (f Former) Fetch(ctx context.Context, token uint64) error {
	dirs, err := f.find(ctx)
	if err != nil {
		return err
	}
	if len(dirs) == 0 {
		return nil
	}
	folders := NewFolders(f.Cluster, f.Lock, dirs, f.Device, f.Log)
	defer folders.Save(ctx)
	return folders.Fetch(ctx, token)
}

// Drop removes the copies that this device has written last, as Fetch does. It leaves any other, such as
// one from a restored backup.
func (f Former) Drop(ctx context.Context) error {
	copies, err := NewFolders(f.Cluster, f.Lock, nil, f.Device, f.Log).copies(ctx)
	for _, c := range copies {
		converted := slices.ContainsFunc(f.Dirs, func(dir string) bool {
			own, _ := stateAt(dir)
			return own.wrote(c.last.version)
		})
		if converted && err == nil {
			err = c.remove(ctx)
		}
	}
	return err
}
