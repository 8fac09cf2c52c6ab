package comms

import (
	"bytes"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

const (
	// MaxPost is the most bytes that Post accepts.
	MaxPost = wire.MaxMessage - 1
	// maxPosts and maxPostBytes limit the posts that wait for one device outside of its flow. Beyond these limits the
	// new post is dropped.
	maxPosts     = 64
	maxPostBytes = 2 * wire.MaxMessage
	// maxSmallPost is the size up to which a post overtakes longer posts in a flow.
	maxSmallPost = 16 << 10
	// postMarker stands where a Raft message has its version. So a post can travel in the same fragments as a message.
	postMarker = 0xff
)

// post is a queued post with its links.
type post struct {
	plain []byte
	use   linkSet
	// single means that no other link carries the post, not even in a flow.
	single bool
	// receipt is nil, or gets the outcome.
	receipt chan<- bool
}

// Post sends data of the program to a member, behind all Raft messages that wait for that member. Like Send, Post never
// blocks, and the data may be lost, repeated or reordered.
func (c *Comms) Post(to raft.NodeID, data []byte) { c.post(to, nil, bytes.Clone(data), nil) }

// PostWithReceipt posts head and body as one piece of data. It keeps body, so the caller must not change
// it before the receipt. The channel gets one value when the post is no longer queued or under way: true if the
// device has acknowledged it, and false if it was dropped or nothing is known about it. After Close
// the value may never come.
func (c *Comms) PostWithReceipt(to raft.NodeID, head, body []byte) <-chan bool {
	receipt := make(chan bool, 1)
	c.post(to, head, body, receipt)
	return receipt
}

func (c *Comms) post(to raft.NodeID, head, body []byte, receipt chan<- bool) {
	size := len(head) + len(body)
	if !to.Valid() || to == c.self || size > MaxPost {
		c.stats.drop(dropUnsendable)
		report(receipt, false)
		return
	}
	head = append([]byte{kindMessage, postMarker}, head...)
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.lookUp(to, now)
	if p == nil {
		c.stats.drop(dropTooManyPeers)
		report(receipt, false)
		return
	}
	p.active = now
	use := c.linksTo(p, c.bestLink(p, now), now)
	single := use.single()
	if c.flowsOver(p, use) {
		in := laneSmallPosts
		if size > maxSmallPost {
			in = laneLargePosts
		}
		c.addToFlow(p, in, &transfer{head: head[1:], body: body, receipt: receipt}, now)
		use = use.without(c.addressed.index)
		// The flow reports the outcome, and the receipt has room for only one value.
		receipt = nil
	}
	if use != 0 {
		c.queuePost(p, post{slices.Concat(head, body), use, single, receipt})
	}
	c.startSending(p)
}

// queuePost queues a post that no flow carries. The caller holds mu.
func (c *Comms) queuePost(p *peer, x post) {
	waiting := len(x.plain)
	for _, queued := range p.posts {
		waiting += len(queued.plain)
	}
	if len(p.posts) >= maxPosts || waiting > maxPostBytes {
		c.stats.drop(dropQueueFull)
		report(x.receipt, false)
		return
	}
	p.posts = append(p.posts, x)
}

// deliverPost passes a post to Config.Posted. Only members may post, so an invitation alone is not enough.
func (c *Comms) deliverPost(from raft.NodeID, data []byte, owned bool) drop {
	if c.cfg.Posted == nil || !c.trust.IsMember(from) {
		return dropNotForUs
	}
	if !owned {
		data = bytes.Clone(data)
	}
	c.cfg.Posted(from, data)
	return noDrop
}
