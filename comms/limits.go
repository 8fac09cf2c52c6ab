package comms

import (
	"time"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// maxLinks is the most links in Config.
const maxLinks = 8

// minFragment is the least data of a fragment, in bytes. Smaller fragments are refused,
// because each fragment costs memory.
const (
	minFragment  = 512
	maxFragments = (wire.MaxMessage + minFragment - 1) / minFragment
)

// Limits on the stored data about other devices.
const (
	// maxPeers is the number of devices in the address book: twice the members of a cluster.
	// See Comms.makeRoom for the devices that are removed beyond it.
	maxPeers = 2 * raft.MaxMembers
	// maxCandidates is the number of possible addresses of one device. A newer address
	// replaces the oldest.
	maxCandidates = 8
	// maxSeeds is the most seeds in Config.
	maxSeeds = 64
	// maxSeedAddrs is the number of addresses that are used for one name.
	maxSeedAddrs = 8
	// maxBroadcast is the number of addresses for a message to all devices, and for the
	// question for an address. See broadcastAddrs for the order.
	maxBroadcast = 64
)

// Limits for packets to send.
const (
	// maxQueue and maxQueueBytes limit the messages that wait for one device. Beyond them the
	// oldest message is dropped, because newer Raft messages contain more.
	maxQueue      = 64
	maxQueueBytes = 2 * wire.MaxMessage
	// inlineBytes is the size up to which the goroutine that calls Send also sends the
	// message. It is about one datagram, which takes about one system call.
	inlineBytes = 1 << 10
	// maxControls is the number of control packets that wait for one device. Beyond it the new
	// packet is dropped. The other device repeats its request.
	maxControls = 16
	// maxRetained and maxRetainedBytes limit the fragmented messages that are kept for
	// repeats. Beyond them the oldest message is removed. If a fragment of it was lost, Raft
	// sends the message again.
	maxRetained      = 32
	maxRetainedBytes = 4 * wire.MaxMessage
	// maxRepeats is the average number of repeats for each fragment of a message. Then the
	// message is removed.
	maxRepeats = 3
	// burst is the number of fragments without a pause between them, outside of flows. A default receive buffer
	// (212,992 bytes) holds about 90 packets of this size. A slow device decrypts at most 9
	// MB/s.
	burst      = 64
	burstPause = 8 * time.Millisecond
	// If the kernel has no room for a packet, the packet is tried again after roomWait, at
	// most maxRoomWaits times. Then it is dropped.
	roomWait     = 5 * time.Millisecond
	maxRoomWaits = 400
)

// Limits of flows. window.go has those of the pieces in flight.
const (
	// maxLaneMessages and maxLaneBytes limit the messages in one lane to one device. Beyond them the
	// new message is dropped.
	maxLaneMessages = 256
	// maxOpen and maxOpenBytes limit the messages of a lane from the oldest unacknowledged one to the
	// newest one in flight, which the receiver has to store. Later messages wait.
	maxOpen      = 64
	maxOpenBytes = wire.MaxMessage
	// maxInflowBytes limits the stored messages from all senders. Beyond it the pieces of a new message
	// are not acknowledged.
	maxInflowBytes = 4 * wire.MaxMessage
	// maxBurst is the most pieces that leave together. They fit one system call.
	maxBurst = 54
	// A piece counts as lost when one that left maxReordering packets later has arrived (RFC 9002, section 6.1.1).
	maxReordering = 3
	// flowTimeout is the time without an acknowledgement after which all messages of a flow are
	// dropped. It is well below assemblyTimeout, so the receiver keeps what it has acknowledged.
	flowTimeout = 3 * time.Second
)

var maxLaneBytes = [laneCount]int{laneRaft: maxQueueBytes, laneSmallPosts: 1 << 20, laneLargePosts: 8 << 20, laneUnordered: 1 << 20}

// Limits for received packets.
const (
	// maxReceived is the number of messages in the channel of Received. Beyond it the new
	// message is dropped. A large message is also dropped beyond maxReceivedBytes, which holds
	// all that a lane releases at once.
	maxReceived      = 128
	largeMessage     = 8 << 10
	maxReceivedBytes = 4 * wire.MaxMessage
	// maxAssemblies limits the incomplete messages of one sender, and maxAssemblyBytes those of
	// all senders. See reassembler.makeRoom for the messages that are
	// dropped beyond them.
	maxAssemblies    = 4
	maxAssemblyBytes = 4 * wire.MaxMessage
	// maxDone is the number of completed and dropped messages that are stored. Late fragments of
	// them are ignored.
	maxDone = 64
	// Missing fragments are requested if no fragment arrives for minRequestPause. The pause
	// between further requests doubles up to maxRequestPause.
	minRequestPause = 50 * time.Millisecond
	maxRequestPause = 200 * time.Millisecond
	// A message is dropped after maxRequests requests without effect, or after assemblyTimeout.
	// The sender stores it for the same time.
	maxRequests     = 8
	assemblyTimeout = 10 * time.Second
	// maxRanges is the number of fragment ranges in one request. The next request contains
	// further ranges.
	maxRanges = 256
)

// Times of the search for addresses.
const (
	// silentAfter is the time without an answer after which other addresses of a device are
	// tried.
	silentAfter = 3 * time.Second
	// minSearchPause is the first pause between two searches for a device. The pause doubles
	// up to maxSearchPause, with jitter.
	minSearchPause = 500 * time.Millisecond
	maxSearchPause = 30 * time.Second
	// maxAddressAge is the time after the last packet of a device for which its address is
	// sent to other devices.
	maxAddressAge = 10 * time.Minute
	// resolvePause is the time between two lookups of a name. Names
	// are resolved only during a search for a device.
	resolvePause = 10 * time.Second
)

const (
	// refusalPause is the least time between two reports that a device refuses packets.
	refusalPause = 100 * time.Millisecond
	// errorPause is the pause of the receiver after an error of a link.
	errorPause = 100 * time.Millisecond
)

// Times for the choice of a link.
const (
	// probeInterval is the time between two probes of a link that is not broken, with jitter.
	probeInterval = 30 * time.Second
	// The pause between probes of a broken link doubles from minRepairPause to maxRepairPause.
	minRepairPause = 500 * time.Millisecond
	maxRepairPause = 15 * time.Second
	// linkTimeout is the time after the last packet for which a link counts as working.
	linkTimeout = 3 * probeInterval
	// minPresenceTimeout is the least value of presenceTimeout.
	minPresenceTimeout = 3 * time.Second
	// recentMessage is the time after a message in which answers go over the same link.
	recentMessage = time.Second
	// activeTimeout is the time after the last message to or from a device in which its links
	// are probed.
	activeTimeout = time.Minute
)
