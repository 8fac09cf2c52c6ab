package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// BackupOptions has the options of Backup.
type BackupOptions struct {
	// Stale reads the state of this device without the cluster. It also works while the device is
	// disconnected.
	Stale bool
	// Timeout is how long the agent waits for the cluster. It may be 60 s at most. With 0, Backup waits like any other call.
	Timeout time.Duration
}

// Backup returns a backup file as a stream, and its size in bytes. The caller reads the whole
// stream and closes it. Only a backup.Reader or the command restore --check can tell whether the
// file is complete.
func (c *Client) Backup(ctx context.Context, opts BackupOptions) (io.ReadCloser, int64, error) {
	q := url.Values{}
	if opts.Stale {
		q.Set("consistency", "stale")
	}
	if opts.Timeout > 0 {
		q.Set("timeout", opts.Timeout.String())
	}
	resp, err := c.send(ctx, call{method: http.MethodGet, path: "/v1/backup", query: q})
	if err != nil {
		return nil, 0, err
	}
	return backupStream{resp.Body}, resp.ContentLength, nil
}

// backupStream lets IsUnreachable recognise an agent that stops during a backup.
type backupStream struct{ io.ReadCloser }

func (s backupStream) Read(b []byte) (int, error) {
	n, err := s.ReadCloser.Read(b)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = ofConnection(err)
	}
	return n, err
}

// Restore replaces the state of the cluster on all devices by the state of a backup file. size is
// the length of the file in bytes. After ErrInterrupted the state is either completely replaced or
// unchanged.
func (c *Client) Restore(ctx context.Context, file io.Reader, size int64) (api.Restored, error) {
	return ask[api.Restored](ctx, c, call{method: http.MethodPost, path: "/v1/restore", body: file, size: size})
}
