package mqttcomms

import (
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// Limits of Config.
const (
	MaxBrokers    = 8
	MinKeepAlive  = time.Second
	MaxKeepAlive  = 10 * time.Minute
	MaxCredential = 4 << 10 // bytes of a password
	maxCertFile   = 1 << 20 // bytes of a file with certificates
)

// Limits of an MQTT packet, in bytes.
const (
	// maxPacket limits the packets to the broker. The broker may set a lower limit, but not less than
	// minPacket.
	minPacket = 1 << 10
	maxPacket = 64 << 10
	// maxReceived is higher, because a broker may add properties to a packet.
	maxReceived = 2 * maxPacket
)

// Limits on memory.
const (
	// maxQueue is the number of packets that wait for the connection. A full queue refuses packets, and
	// package comms tries again.
	maxQueue = 64
	// maxWrite is the approximate number of bytes in one write to the connection.
	maxWrite = 32 << 10
	// maxRefused is the number of refusals in Status.
	maxRefused = 8
	// maxEchoes is the number of test messages that wait for testRights. All devices may test at once.
	maxEchoes = 2 * raft.MaxMembers
	// receiveMaximum is announced to the broker (MQTT 5 §3.1.2.11.3). The client library also reads
	// that many publications ahead.
	receiveMaximum = 64
)

// Timeouts of a connection.
const (
	// dialTimeout limits a connection attempt, including the TLS handshake.
	dialTimeout = 4 * time.Second
	// packetTimeout limits the wait for an answer from the broker.
	packetTimeout = 4 * time.Second
	// backlogTimeout replaces it where the answer may wait behind the messages of other clients.
	backlogTimeout = 20 * time.Second
	// writeTimeout limits a write. After that the connection ends.
	writeTimeout = 15 * time.Second
	// echoTimeout limits the wait for publications of this device to come back to it.
	echoTimeout = 3 * time.Second
	// echoRepeat is the time after which they are repeated, because a broker may drop a message at QoS 0.
	echoRepeat = 700 * time.Millisecond
	// closeTimeout limits the regular end of a connection.
	closeTimeout = time.Second
	// stableAfter is how long a connection must last to count as stable. A broker may accept a
	// device and disconnect it as soon as it publishes.
	stableAfter = 5 * time.Second
)

// Pauses between connections.
const (
	// The backoff doubles from firstBackoff to maxBackoff.
	firstBackoff = 200 * time.Millisecond
	maxBackoff   = 10 * time.Second
	// absentBackoff is the limit while no broker takes TCP connections. Such an attempt costs a
	// broker nothing, and the cluster stands still until one succeeds.
	absentBackoff = 600 * time.Millisecond
	// sharedAbsentBackoff is that limit for a SharedClient, on which the cluster does not depend.
	sharedAbsentBackoff = 2 * time.Second
	// refusedBackoff is the limit at a broker that refuses the login, and for a maxBackoff that the heartbeat stretches.
	refusedBackoff = 2 * time.Minute
	// takenOverBackoff follows when another client has connected with this device's client ID.
	// It keeps the two clients from disconnecting each other all the time.
	takenOverBackoff = 30 * time.Second
)

// Times for the choice between several brokers. They double with each move to another broker, up to
// maxMovePause, until a connection to the first broker lasts for preferredStableAfter.
const (
	// The device leaves a broker at which it receives nothing from its peers for peerTimeout.
	peerTimeout = 10 * time.Second
	// A device at a later broker tries the earlier ones after preferredRetry.
	preferredRetry       = 20 * time.Second
	maxMovePause         = 5 * time.Minute
	preferredStableAfter = time.Minute
)

// Limits of the log. The log gets the reason of an outage when the reason changes. Reasons may
// alternate, so after maxOutageLines there is at most one line in every outageLogEvery.
const (
	maxOutageLines = 4
	outageLogEvery = time.Hour
)
