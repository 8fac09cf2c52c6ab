package app

import "time"

// Limits of the resources that callers of the socket use. Memory is scarce, and a waiting caller costs
// only about 22 KiB. So many callers may wait, while request bodies and answers have limits in bytes.
const (
	// maxRequests is the number of requests in flight, without watchers, status and health. It equals
	// the number of proposals and reads that may wait in package raft and raft/server. Further
	// requests get 429.
	maxRequests = 1024
	// maxWatchers is the number of connected watchers. Further watchers get 429.
	maxWatchers = 1024
	// maxConnections is the number of open connections. It leaves room for status and health, which
	// always answer. Further connections wait to be accepted.
	maxConnections = maxRequests + maxWatchers + 256
	// maxBodyBytes is the total size of the bodies in flight, less than raft.DefaultMaxProposalBytes,
	// which bounds the commands made from the bodies. Further bodies stay unread in their sockets
	// until enough bytes are free. A request gets 429 when its timeout ends first.
	maxBodyBytes = 3 << 20
	// maxUploadBytes is the same for checkpoints of objects.
	maxUploadBytes = 8 << 20
	// maxRelayedBytes is the same for relayed calls with more than maxSmallBody bytes. It holds what
	// four copies of a service's data have in flight.
	maxRelayedBytes = 5 << 20
	// maxAnswerBytes is the total memory of lists and events that are being sent. Further answers
	// wait. A list gets 429 when its timeout ends first.
	maxAnswerBytes = 8 << 20
	maxSmallBody   = 4 << 10  // for bodies that hold a few names; a larger body gets 413
	maxHeaderBytes = 16 << 10 // a key of 512 bytes has 1536 when escaped; a larger header gets 431

	callTimeout    = 10 * time.Second // for the cluster, without ?timeout=
	maxCallTimeout = 60 * time.Second // the largest ?timeout=
	// writeTimeout is how long a caller may take to read an answer, or a watcher to read a batch of
	// events. A slower caller is disconnected.
	writeTimeout  = 10 * time.Second
	headerTimeout = 10 * time.Second
	bodyTimeout   = 10 * time.Second // for the arrival of the body; then 400
	idleTimeout   = 60 * time.Second // for a connection between requests; then the server closes it
	statusTimeout = 5 * time.Second  // for the status of the agent; then 503
	shutdownGrace = 5 * time.Second  // for requests in flight when the agent stops
)

// maxTxnBody is the size of the largest transaction in JSON: the values in base64, and 128 KiB for
// the keys and the punctuation.
func (s *Server) maxTxnBody() int { return 2*s.MaxValueBytes + 128<<10 }
