package comms

import (
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

const (
	// MaxPost is the most bytes that Post accepts.
	MaxPost = wire.MaxMessage - 1
	// maxPosts and maxPostBytes limit the posts that wait for one device. Beyond them the new post
	// is dropped.
	maxPosts     = 64
	maxPostBytes = 2 * wire.MaxMessage
	// postMarker stands where a Raft message has its version. So a post shares the fragments of
	// messages, and a release without posts drops it.
	postMarker = 0xff
)

// post is a queued post with its links.
type post struct {
	plain []byte
	use   linkSet
}

// Post sends data of the program to a member, behind all Raft messages that wait for it. Like Send,
// it never blocks, and the data may be lost, repeated or reordered.
func (c *Comms) Post(to raft.NodeID, data []byte) {
	if !to.Valid() || to == c.self || len(data) > MaxPost {
		c.stats.drop(dropUnsendable)
		return
	}
	plain := append([]byte{kindMessage, postMarker}, data...)
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.lookUp(to, now)
	if p == nil {
		c.stats.drop(dropTooManyPeers)
		return
	}
	waiting := len(plain)
	for _, queued := range p.posts {
		waiting += len(queued.plain)
	}
	if len(p.posts) >= maxPosts || waiting > maxPostBytes {
		c.stats.drop(dropQueueFull)
		return
	}
	p.active = now
	p.posts = append(p.posts, post{plain, c.linksTo(p, c.bestLink(p, now), now)})
	c.startSending(p)
}

// deliverPost passes a post on. An invitation alone does not entitle a device to send one.
func (c *Comms) deliverPost(from raft.NodeID, data []byte) drop {
	if c.cfg.Posted == nil || !c.trust.IsMember(from) {
		return dropNotForUs
	}
	c.cfg.Posted(from, data)
	return noDrop
}
