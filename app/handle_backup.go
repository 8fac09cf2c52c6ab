package app

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/backup"
)

// streamPiece is how many bytes of a stream are written or read at a time. Each piece has its own
// deadline.
const streamPiece = 64 << 10

// backup sends the whole state at one index. It serves one caller at a time, because each call
// holds a copy of the state in memory.
func (s *Server) backup(ctx context.Context, req *request) (any, error) {
	if !acquire(s.backups) {
		return nil, tooMany("another backup is being taken; try again when it is done")
	}
	defer release(s.backups)
	if err := s.cluster.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	h, data, err := s.Node.Backup(ctx)
	if err != nil {
		return nil, readFailure(err)
	}
	if h.Stale = req.query["consistency"] == "stale"; h.Stale {
		contact := req.w.Header().Get(api.HeaderLeaderContact)
		if h.LeaderContactMS, err = strconv.ParseInt(contact, 10, 64); err != nil {
			h.LeaderContactMS = -1
		}
	}
	if len(data) > backup.MaxDataBytes {
		return nil, fail(http.StatusInsufficientStorage, api.CodeStateFull,
			"the state has %d bytes, and a backup may have %d MiB; make the state smaller", len(data), backup.MaxDataBytes>>20)
	}
	before, after, size, err := backup.Encode(h, data)
	if err != nil {
		return nil, err
	}
	header := req.w.Header()
	header.Set(api.HeaderApplied, strconv.FormatUint(h.Index, 10))
	header.Set("Content-Type", "application/octet-stream")
	header.Set("Content-Length", strconv.Itoa(size))
	for _, part := range [][]byte{before, data, after} {
		for piece := range slices.Chunk(part, streamPiece) {
			if req.write(piece) != nil {
				return nil, nil // the caller disconnected or is too slow
			}
		}
	}
	return nil, nil
}

// streamed reads a body piece by piece. Each piece has its own deadline.
type streamed struct {
	req  *request
	body io.Reader
}

func (b streamed) Read(p []byte) (int, error) {
	if err := b.req.control.SetReadDeadline(time.Now().Add(bodyTimeout)); err != nil {
		return 0, err
	}
	n, err := b.body.Read(p[:min(len(p), streamPiece)])
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = badRequest("the body did not go on for %v; nothing was changed", bodyTimeout)
	} else if errors.Is(err, io.EOF) {
		// net/http now reads to notice a disconnect, and would cancel the request at the deadline.
		err = cmp.Or(b.req.control.SetReadDeadline(time.Time{}), err)
	} else if err != nil {
		err = badRequest("the body broke off: %v; nothing was changed", err)
	}
	return n, err
}

// maxRestoreBody bounds the body of a restore.
const maxRestoreBody = backup.MaxDataBytes + backup.MaxHeaderBytes + 1<<10

// restore replaces the state on all devices by the state of the backup in the body. It reads the
// whole body before it answers with an error. A caller that is still writing might miss the answer.
func (s *Server) restore(_ context.Context, req *request) (any, error) {
	if !acquire(s.restores) {
		return nil, tooMany("another restore is under way on this device; try again when it is done")
	}
	defer release(s.restores)
	body := streamed{req, http.MaxBytesReader(req.w, req.r.Body, maxRestoreBody)}
	r := restorer{server: s, req: req}
	restored, err := r.run(body)
	if err != nil {
		_, _ = io.Copy(io.Discard, body)
		return nil, err
	}
	req.w.Header().Set(api.HeaderIndex, strconv.FormatUint(restored.Index, 10))
	return restored, nil
}
