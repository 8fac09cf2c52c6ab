package client

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
)

// Objects lists the replicated objects. Package app/client/replicated runs one in a Go program.
func (c *Client) Objects(ctx context.Context) (api.Objects, error) {
	return ask[api.Objects](ctx, c, call{method: http.MethodGet, path: "/v1/objects"})
}

// Object describes an object, as a linearizable read.
func (c *Client) Object(ctx context.Context, name string) (api.Object, error) {
	return ask[api.Object](ctx, c, call{method: http.MethodGet, path: objectPath(name)})
}

// StaleObject is Object without a leader, from what this device knows.
func (c *Client) StaleObject(ctx context.Context, name string) (api.Object, error) {
	return ask[api.Object](ctx, c, call{method: http.MethodGet, path: objectPath(name), query: url.Values{"consistency": {"stale"}}})
}

// OpenObject creates an object if necessary, and switches it to a version of its code. An object
// that was created with another encoding refuses that. The encoding may be empty.
func (c *Client) OpenObject(ctx context.Context, name, encoding string, version int) (api.Object, error) {
	q := url.Values{"encoding": {encoding}, "version": {strconv.Itoa(version)}}
	return ask[api.Object](ctx, c, call{method: http.MethodPut, path: objectPath(name), query: q})
}

// DeleteObject removes an object with its checkpoint and its commands.
func (c *Client) DeleteObject(ctx context.Context, name string) error {
	_, _, err := c.read(ctx, call{method: http.MethodDelete, path: objectPath(name), keyed: true})
	return err
}

// Append commits a command of an object, if this version is in force.
func (c *Client) Append(ctx context.Context, name string, version int, command []byte) (api.Appended, error) {
	q := url.Values{"version": {strconv.Itoa(version)}}
	return ask[api.Appended](ctx, c, call{method: http.MethodPost, path: objectPath(name) + "/append", query: q, body: bytes.NewReader(command), keyed: true})
}

// StoreCheckpoint stores the state of an object after the command at a position. It may be repeated.
func (c *Client) StoreCheckpoint(ctx context.Context, name string, at api.Position, state []byte) error {
	q := url.Values{"lineage": {at.Lineage}, "number": {strconv.FormatUint(at.Number, 10)}}
	_, _, err := c.read(ctx, call{method: http.MethodPut, path: objectPath(name) + "/checkpoint", query: q, body: bytes.NewReader(state)})
	return err
}

// Handover is what a program gives its agent after a command.
type Handover struct {
	Build string
	At    api.Position
	Has   string // api.HasState and so on
	Body  []byte
	First bool // of a program that has checked the earlier writers, so its record replaces theirs
	Now   bool // the agent stores it without a pause
}

// HandOver gives the agent the outcome of a program's commands. The agent stores it soon, and at once when the
// stream of that build ends. The call returns when the cluster has the record of a running writer.
func (c *Client) HandOver(ctx context.Context, name string, h Handover) error {
	q := url.Values{
		"lineage": {h.At.Lineage}, "number": {strconv.FormatUint(h.At.Number, 10)}, "build": {h.Build}, "has": {h.Has},
		"first": {strconv.FormatBool(h.First)}, "now": {strconv.FormatBool(h.Now)},
	}
	_, _, err := c.read(ctx, call{method: http.MethodPut, path: objectPath(name) + "/writer", query: q, body: bytes.NewReader(h.Body)})
	return err
}

// Writers returns an object with the records of its writers. A stale answer needs no leader.
func (c *Client) Writers(ctx context.Context, name string, stale bool) (api.Writers, error) {
	q := url.Values{}
	if stale {
		q.Set("consistency", "stale")
	}
	return ask[api.Writers](ctx, c, call{method: http.MethodGet, path: objectPath(name) + "/writers", query: q})
}

// Want asks the running programs of an object to hand over its state after a command, or with whole, to store it.
func (c *Client) Want(ctx context.Context, name string, number uint64, whole bool) error {
	q := url.Values{"number": {strconv.FormatUint(number, 10)}, "whole": {strconv.FormatBool(whole)}}
	_, _, err := c.read(ctx, call{method: http.MethodPut, path: objectPath(name) + "/wanted", query: q})
	return err
}

// ReportStopped makes it a finding that the program of an object cannot go on here. The reason has at most
// 4 KiB, and names the way out.
func (c *Client) ReportStopped(ctx context.Context, name, reason string) error {
	_, _, err := c.read(ctx, call{method: http.MethodPut, path: objectPath(name) + "/stopped", body: strings.NewReader(reason)})
	return err
}

// ClearStopped takes back this device's ReportStopped. With all, it ends every report of all devices.
func (c *Client) ClearStopped(ctx context.Context, name string, all bool) error {
	q := url.Values{"all": {strconv.FormatBool(all)}}
	_, _, err := c.read(ctx, call{method: http.MethodDelete, path: objectPath(name) + "/stopped", query: q})
	return err
}

// FollowObjectOptions has the settings of FollowObject.
type FollowObjectOptions struct {
	After  api.Position
	Stored bool // adds the events of api.KindStored
	// Stale begins without a leader. An event of api.KindProgress follows what the device has.
	Stale bool
	Build string // that of HandOver; it adds the events of api.KindWanted
}

// FollowObject calls each for the history of an object after options.After, and for all that follows. The zero
// position begins with the checkpoint. Like Watch, it always returns an error.
func (c *Client) FollowObject(ctx context.Context, name string, options FollowObjectOptions, each func(api.ObjectEvent) error) error {
	q := url.Values{}
	if options.After.Lineage != "" {
		q.Set("lineage", options.After.Lineage)
		q.Set("after", strconv.FormatUint(options.After.Number, 10))
	}
	if options.Stored {
		q.Set("stored", "true")
	}
	if options.Stale {
		q.Set("consistency", "stale")
	}
	if options.Build != "" {
		q.Set("build", options.Build)
	}
	return stream(ctx, c, objectPath(name)+"/follow", q, each)
}

func objectPath(name string) string { return "/v1/objects/" + url.PathEscape(name) }
