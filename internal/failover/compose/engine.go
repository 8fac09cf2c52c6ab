package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/reason"
)

const (
	engineSocket   = "/var/run/docker.sock"
	engineUnit     = "docker.service"
	engineTimeout  = 5 * time.Second
	maxAnswerBytes = 4 << 20
)

var (
	errNotFound = errors.New("not found")
	errRefused  = errors.New("dockerd answers")
	errStopped  = errors.New(engineUnit + " is stopped")
)

// engineManager gives up early, so that a busy systemd does not pass for a dockerd that hangs.
var engineManager = &systemd.Manager{Timeout: engineTimeout / 2}

// checkNotStopped goes before each contact with dockerd, because docker.socket would start one that a person has stopped.
func checkNotStopped(ctx context.Context) error {
	if engineManager.Stopped(ctx, engineUnit) {
		return errStopped
	}
	return nil
}

// unreachable does not wrap the cause: callers would take a missing socket for a missing file of theirs, and
// engineTimeout for their own deadline.
func unreachable(cause error) error {
	return reason.With(api.CauseDockerOff, "", fmt.Errorf("dockerd does not answer (%v); see: systemctl status docker", cause))
}

// engine asks dockerd directly. The command docker takes 20 MB and more for each question, which is too
// much for regular looks.
var engine = &http.Client{Transport: &http.Transport{
	DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		if err := checkNotStopped(ctx); err != nil {
			return nil, err
		}
		return new(net.Dialer).DialContext(ctx, "unix", engineSocket)
	},
}}

func open(ctx context.Context, path string) (io.ReadCloser, error) {
	answer, err := ask(ctx, http.MethodGet, path)
	if err != nil {
		return nil, err
	}
	return answer.Body, nil
}

func ask(ctx context.Context, method, path string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://docker"+path, nil)
	if err != nil {
		return nil, err
	}
	answer, err := engine.Do(request)
	if err != nil {
		return nil, unreachable(errors.Unwrap(err)) // the outer *url.Error only adds a made-up URL
	}
	if answer.StatusCode < http.StatusBadRequest {
		return answer, nil
	}
	defer answer.Body.Close()
	var said struct{ Message string }
	_ = json.NewDecoder(io.LimitReader(answer.Body, maxAnswerBytes)).Decode(&said) // the status then stands for it
	kind := errRefused
	if answer.StatusCode == http.StatusNotFound {
		kind = errNotFound
	}
	return nil, fmt.Errorf("%w: %s", kind, cmp.Or(said.Message, answer.Status))
}

// send is for a request whose answer has no content.
func send(ctx context.Context, limit time.Duration, method, path string) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	answer, err := ask(ctx, method, path)
	if err != nil {
		return err
	}
	return answer.Body.Close()
}

func get[T any](ctx context.Context, path string) (T, error) {
	return getWithin[T](ctx, engineTimeout, path)
}

func getWithin[T any](ctx context.Context, limit time.Duration, path string) (value T, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	body, err := open(ctx, path)
	if err != nil {
		return value, err
	}
	defer body.Close()
	err = json.NewDecoder(io.LimitReader(body, maxAnswerBytes)).Decode(&value)
	return value, err
}

type engineInfo struct {
	CgroupDriver, DockerRootDir string
	DriverStatus                [][2]string
}

// containerdStore reports whether containerd keeps the images, as in a new installation of Docker 29.
func (i engineInfo) containerdStore() bool {
	return slices.Contains(i.DriverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"})
}

func ping(ctx context.Context) error { return send(ctx, engineTimeout, http.MethodGet, "/_ping") }
