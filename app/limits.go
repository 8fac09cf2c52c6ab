package app

import (
	"time"

	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/object"
)

// Limits of the resources that callers of the socket use. Memory is scarce, and a waiting caller costs
// only about 22 KiB. So many callers may wait, while request bodies and answers have limits in bytes.
const (
	// maxRequests is the number of requests in flight, without watchers, status and health. Renewals
	// have as many slots of their own. Further requests get 429.
	maxRequests = 1024
	// maxWatchers is the number of connected watchers. Further watchers get 429.
	maxWatchers = 1024
	// maxConnections is the number of open connections. It leaves room for renewals, status and health.
	// Further connections wait, up to maxWaitingConnections, and the ones beyond those are closed.
	maxConnections        = maxRequests + maxWatchers + 256
	maxWaitingConnections = 1024
	// maxBodyBytes is the total size of the bodies in flight, less than raft.DefaultMaxProposalBytes,
	// which bounds the commands made from the bodies. Further bodies stay unread in their sockets
	// until enough bytes are free. A request gets 429 when its timeout ends first.
	maxBodyBytes = 3 << 20
	// maxUploadBytes is like maxBodyBytes, for checkpoints of objects.
	maxUploadBytes = 8 << 20
	// maxRelayedBytes is the same for relayed calls with more than maxSmallBody bytes. It holds what
	// four copies of a service's data have in flight.
	maxRelayedBytes = 5 << 20
	maxSmallBody    = 4 << 10  // for bodies that hold a few names; a larger body gets 413
	maxHeaderBytes  = 16 << 10 // a key of 512 bytes has 1536 when escaped; a larger header gets 431

	callTimeout    = 10 * time.Second // for the cluster, without ?timeout=
	maxCallTimeout = 60 * time.Second // the largest ?timeout=
	// maxHeaderTimeout replaces a longer api.HeaderTimeout. A call also ends when its caller disconnects.
	maxHeaderTimeout = 24 * time.Hour
	// writeTimeout is how long a caller may take to read an answer, or a watcher to read a batch of
	// events. A slower caller is disconnected.
	writeTimeout  = 10 * time.Second
	headerTimeout = 10 * time.Second
	bodyTimeout   = 10 * time.Second // for the arrival of the body; then 400
	idleTimeout   = 60 * time.Second // for a connection between requests; then the server closes it
	statusTimeout = 5 * time.Second  // for the status of the agent; then 503
	shutdownGrace = 5 * time.Second  // for requests in flight when the agent stops
)

// Limits of answers and streams, for all sockets together (see budget).
const (
	// maxPiecesBytes and maxWholesBytes are the memory of answers that are being sent. Further answers wait. A read
	// gets 429 when its timeout ends first.
	maxPiecesBytes = 2 << 20
	maxWholesBytes = 6 << 20
	// maxHeldCheckpointBytes is the size of the checkpoints that stay in memory for their readers, even if
	// they are replaced. The reader of a further one is disconnected in that case.
	maxHeldCheckpointBytes = 2 * object.MaxCheckpointBytes
	// maxWideBuffers is the number of connections whose buffer in the kernel has wideBuffer bytes, the default
	// of Linux. Further ones get narrowBuffer.
	maxWideBuffers = 192
	wideBuffer     = 208 << 10
	narrowBuffer   = 20 << 10
	// maxPiece and narrowPiece are the largest writes to them, in bytes (see awaitWritable).
	maxPiece    = 128 << 10
	narrowPiece = 8 << 10
	// partBytes is the usual size of a part of a list or a stream. It bounds the length of a turn, and what the
	// kernel holds for a caller that does not read.
	partBytes = 16 << 10
	// maxShortAnswer is the room that each connection has to itself, so that renewals and changes wait for nobody.
	maxShortAnswer = 6 << 10
	// maxShortPart is the size of the keys and values that surely fit there. JSON takes up to 6 bytes for one.
	maxShortPart = maxShortAnswer / 6
	// stallTimeout is how long a caller may read nothing of an answer whose room another caller needs. It is then
	// disconnected.
	stallTimeout = time.Second
)

// The reserves on top of these limits, for callers that use little.
var (
	reservedSlots       = fair.Pool{Reserve: 256, Factor: 7} // of each lane
	reservedConnections = fair.Pool{Reserve: 512, Factor: 7}
	reservedBuffers     = fair.Pool{Reserve: 64, Factor: 7}
	reservedBodyBytes   = fair.Pool{Reserve: 512 << 10, Factor: 7}
	reservedAnswerBytes = fair.Pool{Reserve: 2 << 20, Factor: 1} // for relayed answers, and for checkpoints
)

// maxTxnBody is the size of the largest transaction in JSON: the values in base64, and 128 KiB for
// the keys and the punctuation.
func (s *Server) maxTxnBody() int { return 2*s.MaxValueBytes + 128<<10 }
