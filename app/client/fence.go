package client

import (
	"net/url"
	"strconv"
)

// Fence is the condition that a lock is held with a token.
type Fence struct {
	Lock  string
	Token uint64
	// Ephemeral makes the keys that are put expire when the lock ends.
	Ephemeral bool
}

// WithFence returns a client whose Put, Delete, Txn and Modify succeed only while the lock is held. Otherwise their
// error has the code api.CodeLockLost. It shares the connections of c.
func (c *Client) WithFence(f Fence) *Client {
	fenced := *c
	fenced.fence = &f
	return &fenced
}

// fenced adds the fence of the client, if any, to the query of a change.
func (c *Client) fenced(query url.Values) url.Values {
	if c.fence == nil {
		return query
	}
	return c.fence.addTo(query)
}

func (f Fence) addTo(query url.Values) url.Values {
	query.Set("lock", f.Lock)
	query.Set("token", strconv.FormatUint(f.Token, 10))
	if f.Ephemeral {
		query.Set("ephemeral", "true")
	}
	return query
}
