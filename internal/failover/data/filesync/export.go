package filesync

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// The removed option --files has stored the folders of locks. Clusters and backups may still have those copies.
const (
	kindLock = "lock"
	// formatIncomplete marks a copy that lacks the newest version of some files, because they did not fit.
	formatIncomplete = 3
)

var errNoCopyOfLock = errors.New("the cluster has no copy of --files with this name; `edgeraft files` lists those with the kind lock")

// Export writes a copy of --files into a folder that is empty or missing. It writes an incomplete copy too, and then
// returns an error that names the device with the rest.
func Export(ctx context.Context, c Cluster, name, dir string, log func(format string, args ...any)) error {
	s := newStore(c, kindLock, name)
	h, err := s.head(ctx)
	if err != nil {
		return err
	}
	if h.index == 0 {
		return fmt.Errorf("%s: %w", name, errNoCopyOfLock)
	}
	root, err := openEmpty(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	placer, err := newPlacer(root, &scan{})
	if err != nil {
		return err
	}
	_, err = placer.place(merge(base{}, tree{}, h.tree, nil), func(e entry) ([]byte, error) { return s.content(ctx, e) })
	if err := errors.Join(err, root.RemoveAll(ownDir)); err != nil {
		return fmt.Errorf("%s has only a part of the files: %w", dir, err)
	}
	for _, who := range slices.Sorted(maps.Keys(placer.unknown)) {
		log("this device has no %s, so those files belong to the owner of the folder", who)
	}
	if h.Format == formatIncomplete {
		return fmt.Errorf("the files are written, but some are old or missing, because the cluster never got them; only the device %q has them, in %q", h.Device, h.Dir)
	}
	return nil
}

// openEmpty makes a missing folder private, because the copy does not say who could enter the original.
func openEmpty(dir string) (*os.Root, error) {
	if err := safepath.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	root, err := safepath.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	present, err := fs.ReadDir(root.FS(), ".")
	if err == nil && len(present) > 0 {
		err = fmt.Errorf("%s is not empty; name an empty or a new folder", dir)
	}
	if err != nil {
		_ = root.Close()
		return nil, err
	}
	return root, nil
}
