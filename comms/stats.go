package comms

import (
	"maps"
	"sync"
	"time"
)

// drop is the reason for which a packet or message was dropped. It is a key of Stats.Dropped. The names
// of a seal.Refusal are further reasons.
type drop string

const (
	noDrop                drop = ""
	dropNotForUs          drop = "not_for_us"         // received: addressed to another device
	dropMalformed         drop = "malformed"          // received: authentic, but with an invalid format
	dropForged            drop = "forged_sender"      // received: in the name of another device
	dropReceiveFull       drop = "receive_full"       // received: the reader of Received is too slow
	dropIncomplete        drop = "incomplete"         // received: a large message with missing fragments
	dropDuplicateFragment drop = "duplicate_fragment" // received: a repeated fragment
	dropAssemblyFull      drop = "assembly_full"      // received: too many large messages at once
	dropLateEcho          drop = "late_echo"          // received: an answer to an earlier probe
	dropTooManyPeers      drop = "too_many_peers"     // either way: the table of devices is full
	dropQueueFull         drop = "queue_full"         // to send: the queue was full
	dropControlFull       drop = "control_full"       // to send: too many control packets waited
	dropNoAddress         drop = "no_address"         // to send: the address of the device is unknown
	dropUnsendable        drop = "unsendable"         // to send: the caller passed an invalid message
	dropSendFailed        drop = "send_failed"        // to send: the network refused the packet
	dropSendFull          drop = "send_full"          // to send: the link had no room
	dropUnacknowledged    drop = "unacknowledged"     // to send: the device fell silent or restarted during the message
	dropReadFailed        drop = "read_failed"        // a link reported an error
)

// logPause is the least time between two log lines of one topic.
const logPause = time.Minute

// The topics of repeated log lines.
const (
	logStranger = iota
	logUnsendable
	logTopics
)

// Stats has the counters of a Comms. Packets and bytes are counted without the headers of the
// link.
type Stats struct {
	SentPackets, SentBytes         uint64
	ReceivedPackets, ReceivedBytes uint64 // from all senders, including strangers
	// Dropped counts the dropped packets and messages by reason. It contains only reasons that
	// occurred.
	Dropped map[string]uint64
	// LastStranger is the last sender whose packet could not be decrypted.
	LastStranger Stranger
}

// Stranger is a sender whose packets cannot be decrypted, such as a device with another key.
// Its address may be forged.
type Stranger struct {
	From   string // the address of the sender, or the name of a link without addresses
	Reason error  // an error of package seal; nil: there was no stranger
	Ago    time.Duration
}

// counters is safe for concurrent use.
type counters struct {
	mu         sync.Mutex
	stats      Stats // without LastStranger.Ago
	strangerAt time.Time
	logAfter   [logTopics]time.Time
}

func (c *counters) sent(packets, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stats.SentPackets += uint64(packets)
	c.stats.SentBytes += uint64(bytes)
}

func (c *counters) received(bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stats.ReceivedPackets++
	c.stats.ReceivedBytes += uint64(bytes)
}

func (c *counters) drop(reason drop) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stats.Dropped == nil {
		c.stats.Dropped = map[string]uint64{}
	}
	c.stats.Dropped[string(reason)]++
}

// recordStranger records a stranger.
func (c *counters) recordStranger(from string, reason error, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stats.LastStranger, c.strangerAt = Stranger{From: from, Reason: reason}, now
}

// mayLog reports whether another log line on a topic is permitted now. If so, it counts the
// line as written.
func (c *counters) mayLog(topic int, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Before(c.logAfter[topic]) {
		return false
	}
	c.logAfter[topic] = now.Add(logPause)
	return true
}

func (c *counters) totals(now time.Time) Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stats
	s.Dropped = map[string]uint64{}
	maps.Copy(s.Dropped, c.stats.Dropped)
	if s.LastStranger.Reason != nil {
		s.LastStranger.Ago = now.Sub(c.strangerAt)
	}
	return s
}
