package replica

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/data/replica/stream"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// Export writes one version of a running program's data as a tar archive, with the paths of the holder. It
// gets the version like a standby, in the directory scratch. So it works on any device.
func Export(ctx context.Context, agent Agent, name, scratch string, out io.Writer) error {
	set, err := agent.Data(ctx, name, "")
	if err != nil {
		return err
	}
	if set.ID == "" || set.Holder == "" {
		return fmt.Errorf("%s does not run with --data on any device; see: edgeraft service status %[1]s", name)
	}
	holder, err := Describe(ctx, agent, name, set.Holder)
	if err != nil {
		return err
	}
	for _, folder := range holder.Folders {
		if set.Holder == set.Device && tree.Contains(folder, scratch) {
			return fmt.Errorf("the archive would be a part of the data; write it outside of %s", folder)
		}
	}
	s, err := openScratch(ctx, scratch, min(len(holder.Folders), tree.MaxFolders))
	if err != nil {
		return err
	}
	defer s.Close()
	if err := s.Scan(ctx, set.ID); err != nil {
		return err
	}
	if err := fetchVersion(ctx, agent, name, set, s); err != nil {
		return err
	}
	archive := tar.NewWriter(out)
	for _, p := range slices.Sorted(maps.Keys(maps.Collect(s.Index().All()))) {
		if err := errors.Join(ctx.Err(), archiveEntry(archive, s, p, holder.Folders)); err != nil {
			return err
		}
	}
	return archive.Close()
}

func openScratch(ctx context.Context, scratch string, folders int) (*store.Store, error) {
	c := store.Config{Dir: filepath.Join(scratch, "state")}
	for i := range folders {
		dir := filepath.Join(scratch, strconv.Itoa(i))
		if err := os.Mkdir(dir, 0o700); err != nil {
			return nil, err
		}
		c.Layout.Dirs = append(c.Layout.Dirs, dir)
	}
	return store.Open(ctx, c)
}

func fetchVersion(ctx context.Context, agent Agent, name string, set api.DataSet, s *store.Store) error {
	var serving sync.WaitGroup
	defer serving.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	receiver := stream.Receiver{Store: s, Wear: new(stream.Wear), Accept: func(_ context.Context, from string, _ stream.Offer) error {
		if from != set.Holder {
			return errNotHolder
		}
		return nil
	}}
	request := following{Session: rand.Uint64(), Guest: true}
	result := make(chan error, 1)
	serving.Go(func() {
		over := false
		agent.ServeProgram(ctx, name, request.topic(), func(ctx context.Context, from string, message []byte) ([]byte, error) {
			if over {
				return nil, errors.New("the export is over")
			}
			answer, err := receiver.Serve(ctx, from, message)
			if _, failed := errors.AsType[stream.StoreError](err); failed || s.Copy().Whole {
				over = true
				result <- err
			}
			return answer, err
		})
	})
	for {
		if _, err := call[struct{}](ctx, agent, name, topicFollow, set.Holder, request); err != nil {
			return err
		}
		select {
		case err := <-result:
			return err
		case <-time.After(heartbeat):
		}
	}
}

var tarTypes = map[tree.Kind]byte{tree.File: tar.TypeReg, tree.Dir: tar.TypeDir, tree.Link: tar.TypeSymlink}

func archiveEntry(archive *tar.Writer, s *store.Store, p string, folders []string) error {
	e := s.Index().Get(p)
	root, within, _ := strings.Cut(p, "/")
	folder := folders[slices.Index(s.Folders().Roots(), root)]
	h := &tar.Header{
		Typeflag: tarTypes[e.Kind], Name: path.Join("/", folder, within)[1:], Linkname: e.Target, Size: e.Size,
		Mode: int64(e.Mode), ModTime: s.Copy().Time, Uid: os.Getuid(), Gid: os.Getgid(),
	}
	user, group, _ := strings.Cut(e.Owner, ":")
	setOwner(user, &h.Uid, &h.Uname)
	setOwner(group, &h.Gid, &h.Gname)
	if e.Kind == tree.File {
		h.ModTime = time.Unix(0, e.ModTime)
	}
	h.ModTime = h.ModTime.Truncate(time.Second)
	if err := archive.WriteHeader(h); err != nil || e.Size == 0 {
		return err
	}
	file, err := s.Folders().Read(p)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = io.Copy(archive, file)
	return err
}

func setOwner(text string, id *int, name *string) {
	if number, err := strconv.Atoi(text); err == nil {
		*id = number
	} else {
		*name = text
	}
}
