package filesync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// The removed option --files has stored the folders of locks. Clusters and backups may still have those copies.
const (
	kindLock = "lock"
	// formatIncomplete marks a copy that lacks the newest version of some files, because they did not fit.
	formatIncomplete = 3
)

var errNoCopyOfLock = errors.New("the cluster has no copy of --files with this name; `edgeraft files` lists those with the kind lock")

// copiesOf returns the copies of a lock. The first folder has the name of the lock, and each further one LOCK:PATH.
func copiesOf(ctx context.Context, c Cluster, lock string) ([]Kept, error) {
	all, err := list(ctx, c, keyPrefix+kindLock+"/"+url.PathEscape(lock))
	return slices.DeleteFunc(all, func(k Kept) bool { return lockOf(k.Name) != lock }), err
}

func lockOf(copyName string) string {
	lock, _, _ := strings.Cut(copyName, ":")
	return lock
}

// OldFoldersError means that another device has held a lock last under --files. The folders of this device are then
// old, and only a person may make them the first version of --data.
type OldFoldersError struct {
	Lock, Holder string
	// Lost means that the holder is no member any more.
	Lost bool
}

func (e OldFoldersError) Error() string {
	if e.Lost {
		return fmt.Sprintf("%q ran it last with --files, and has left the cluster; once `edgeraft files export` has filled the folders of one device, "+
			"type: edgeraft data use %s DEVICE", e.Holder, e.Lock)
	}
	return fmt.Sprintf("%q ran it last with --files, and has its newest files, so give it --data there first; "+
		"if that device is lost for good, remove it from the cluster", e.Holder)
}

// RefuseOldFolders returns an OldFoldersError as the refusal, or none.
func RefuseOldFolders(ctx context.Context, c Cluster, lock string) (refusal, err error) {
	copies, err := copiesOf(ctx, c, lock)
	if err != nil || len(copies) == 0 {
		return nil, err
	}
	last := slices.MaxFunc(copies, func(a, b Kept) int { return cmp.Compare(a.Token, b.Token) })
	all, err := c.Members(ctx)
	i := slices.IndexFunc(all.Members, last.savedBy)
	if err != nil || (i >= 0 && all.Members[i].Self) {
		return nil, err
	}
	return OldFoldersError{Lock: lock, Holder: last.Device, Lost: i < 0}, nil
}

// savedBy goes by the name only if the copy has no ID.
func (k Kept) savedBy(m api.Member) bool {
	if k.member != "" {
		return k.member == m.ID
	}
	return k.Device != "" && k.Device == m.Name
}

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
	siblings, err := copiesOf(ctx, c, lockOf(name))
	if err != nil {
		return err
	}
	root, err := openEmpty(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	placer, err := newPlacer(root, &scan{})
	if err != nil {
		return fmt.Errorf("write into %s: %w", dir, err)
	}
	_, err = placer.place(merge(base{}, tree{}, h.tree, nil), func(e entry) ([]byte, error) { return s.content(ctx, e) })
	if err := errors.Join(err, root.RemoveAll(ownDir)); err != nil {
		return fmt.Errorf("%s has only a part of the files: %w", dir, err)
	}
	for _, who := range slices.Sorted(maps.Keys(placer.unknown)) {
		log("this device has no %s, so those files belong to the owner of the folder", who)
	}
	for _, other := range siblings {
		if other.Name != name {
			log("this was the folder %q; the same lock also has %q, which is a copy of its own under the name %q", h.Dir, other.Dir, other.Name)
		}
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
