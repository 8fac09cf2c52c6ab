package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Status returns the status of the device and its cluster. It also works without a key, a cluster
// or a leader.
func (c *Client) Status(ctx context.Context) (api.Status, error) {
	return ask[api.Status](ctx, c, call{method: http.MethodGet, path: "/v1/status"})
}

// History returns the outages and events of the last week.
func (c *Client) History(ctx context.Context) (api.History, error) {
	return ask[api.History](ctx, c, call{method: http.MethodGet, path: "/v1/history"})
}

// Members lists the members as this device sees them.
func (c *Client) Members(ctx context.Context) (api.Members, error) {
	return ask[api.Members](ctx, c, call{method: http.MethodGet, path: "/v1/members"})
}

// Probe asks the agent to send UDP packets to each other member, and returns the results.
func (c *Client) Probe(ctx context.Context) (api.Probes, error) {
	return ask[api.Probes](ctx, c, call{method: http.MethodPost, path: "/v1/probe", reads: true})
}

// AddMember admits a device as a learner. The name is an optional label.
func (c *Client) AddMember(ctx context.Context, id, name string) error {
	_, err := ask[api.MemberChanged](ctx, c, call{method: http.MethodPost, path: "/v1/members", json: api.MemberRequest{ID: id, Name: name}})
	return err
}

// PromoteMember makes a learner a voter.
func (c *Client) PromoteMember(ctx context.Context, id string) error {
	return c.changeMember(ctx, http.MethodPost, id, "/promote")
}

// DemoteMember makes a voter a learner.
func (c *Client) DemoteMember(ctx context.Context, id string) error {
	return c.changeMember(ctx, http.MethodPost, id, "/demote")
}

// RenameMember gives a member another name.
func (c *Client) RenameMember(ctx context.Context, id, name string) error {
	_, err := ask[api.MemberChanged](ctx, c, call{method: http.MethodPost, path: "/v1/members/" + url.PathEscape(id) + "/rename", json: api.RenameRequest{Name: name}})
	return err
}

// RemoveMember removes a device from the cluster.
func (c *Client) RemoveMember(ctx context.Context, id string) error {
	return c.changeMember(ctx, http.MethodDelete, id, "")
}

// ShutOut removes a stolen device. All members then refuse its packets.
func (c *Client) ShutOut(ctx context.Context, id string) error {
	return c.changeMember(ctx, http.MethodPost, id, "/stolen")
}

// Transfer hands leadership to a voter, and returns the ID of the new leader once it is known. The
// leader chooses the voter if id is "".
func (c *Client) Transfer(ctx context.Context, id string) (string, error) {
	r := call{method: http.MethodPost, path: "/v1/transfer"}
	if id != "" {
		r.path = "/v1/members/" + url.PathEscape(id) + "/lead"
	}
	changed, err := ask[api.MemberChanged](ctx, c, r)
	return changed.ID, err
}

// Init founds a new cluster on this device and returns its key.
func (c *Client) Init(ctx context.Context) (api.Setup, error) {
	return ask[api.Setup](ctx, c, call{method: http.MethodPost, path: "/v1/init"})
}

// InitAnyway is Init, also on a device that was told to join a cluster.
func (c *Client) InitAnyway(ctx context.Context) (api.Setup, error) {
	return ask[api.Setup](ctx, c, call{method: http.MethodPost, path: "/v1/init", query: url.Values{"anyway": {"true"}}})
}

// Join gives this device the key of a cluster, so that it joins that cluster.
func (c *Client) Join(ctx context.Context, key string) (api.Setup, error) {
	return c.StartOver(ctx, "", key)
}

// StartOver removes the device from its cluster, deletes its stored data, and restarts it as a new
// device. cluster is the UUID of the present cluster. The device keeps its key if key is empty.
func (c *Client) StartOver(ctx context.Context, cluster, key string) (api.Setup, error) {
	return ask[api.Setup](ctx, c, call{method: http.MethodPost, path: "/v1/join", json: api.JoinRequest{Key: key, LeaveCluster: cluster}})
}

// Recover starts a new one-device cluster with the data of this device. Use it when the majority of
// the old cluster is permanently lost. The device then restarts, and its socket is unavailable for
// a moment.
func (c *Client) Recover(ctx context.Context, r api.RecoverRequest) (api.Recovered, error) {
	return ask[api.Recovered](ctx, c, call{method: http.MethodPost, path: "/v1/recover", json: r})
}

// Invite returns the invitation and admits new devices for the given time, and no longer. 0 leaves the time as it is.
func (c *Client) Invite(ctx context.Context, open time.Duration) (api.Invitation, error) {
	return ask[api.Invitation](ctx, c, call{method: http.MethodPost, path: "/v1/invitation", json: api.InvitationRequest{OpenMS: open.Milliseconds()}})
}

// ReplaceInvitation is Invite with a new invitation. The old one admits no device any more.
func (c *Client) ReplaceInvitation(ctx context.Context, open time.Duration) (api.Invitation, error) {
	return ask[api.Invitation](ctx, c, call{method: http.MethodPost, path: "/v1/invitation", json: api.InvitationRequest{OpenMS: open.Milliseconds(), Replace: true}})
}

// UseInvitation replaces the invitation of a device that finds no leader.
func (c *Client) UseInvitation(ctx context.Context, key string) error {
	_, err := ask[api.Invitation](ctx, c, call{method: http.MethodPost, path: "/v1/invitation", json: api.InvitationRequest{Use: key}})
	return err
}

// ChangePage opens, changes or closes the status page on all devices, and returns its addresses on this device.
func (c *Client) ChangePage(ctx context.Context, change api.PageChange) (api.Page, error) {
	query := url.Values{}
	switch {
	case change.Close:
		query.Set("port", "0")
	case change.Port != 0:
		query.Set("port", strconv.Itoa(change.Port))
	}
	if change.Show != "" {
		query.Set("show", change.Show)
	}
	return ask[api.Page](ctx, c, call{method: http.MethodPost, path: "/v1/web", query: query})
}

// Healthy returns nil if the agent is healthy (GET /healthz).
func (c *Client) Healthy(ctx context.Context) error {
	_, err := ask[api.Health](ctx, c, call{method: http.MethodGet, path: "/healthz"})
	return err
}

// Ready returns nil if the agent belongs to a cluster and knows its leader
// (GET /readyz).
func (c *Client) Ready(ctx context.Context) error {
	_, err := ask[api.Health](ctx, c, call{method: http.MethodGet, path: "/readyz"})
	return err
}

func (c *Client) changeMember(ctx context.Context, method, id, action string) error {
	_, err := ask[api.MemberChanged](ctx, c, call{method: method, path: "/v1/members/" + url.PathEscape(id) + action})
	return err
}
