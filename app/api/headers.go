package api

// Headers of requests that change the state.
const (
	// HeaderKey makes a change safe to repeat. Of all changes with the same key, one takes effect,
	// and all get its answer. A key has 1 to 64 bytes.
	HeaderKey = "Idempotency-Key"
	// HeaderKeySince is an optional companion of HeaderKey. It is an index that the caller had seen
	// before its first use of the key, such as the index of its last change, or HeaderApplied of a
	// read. With it, the cluster refuses a forgotten key (CodeKeyForgotten) and never applies the
	// change again.
	HeaderKeySince = "Edgeraft-Key-Since"
)

// Headers of answers.
const (
	// HeaderIndex is the index of the last change of the key. In the answer to a change it is the
	// index of that change.
	HeaderIndex = "Edgeraft-Index"
	// HeaderApplied is the applied index of the device when it answered a read or began a watch.
	HeaderApplied = "Edgeraft-Applied"
	// HeaderCluster is the ID of the cluster to which the indexes of a watch belong.
	HeaderCluster = "Edgeraft-Cluster"
	// HeaderLeaderContact is in the answer to a stale read. It is the time since the device last
	// heard a leader in milliseconds (0 on the leader), or "unknown".
	HeaderLeaderContact = "Edgeraft-Leader-Contact-Ms"
	// HeaderExpiresIn is the approximate remaining life of the key in milliseconds. It is absent
	// for a key without a TTL.
	HeaderExpiresIn = "Edgeraft-Expires-In-Ms"
	// HeaderRepeated is "true" in the answer to a repeated change. The repetition had no effect.
	HeaderRepeated = "Edgeraft-Repeated"
)

// HeaderEphemeral is "true" in the answer to a read of a key that ends with a lock.
const HeaderEphemeral = "Edgeraft-Ephemeral"

// HeaderNoLeader is "true" in the answer to a stale read if the device hears no leader. Newer values may then exist,
// and after a power cut the device may even have shown them before.
const HeaderNoLeader = "Edgeraft-No-Leader"

// HeaderLeaving is "true" in each renewal and watch of a worker that is stopping. It may give its job back, so these
// calls let no other job pass.
const HeaderLeaving = "Edgeraft-Leaving"

// HeaderTimeout says how long a call may wait for the cluster, if it has no parameter timeout. It may exceed the limit
// of that parameter, and no route refuses it. Streams ignore it.
const HeaderTimeout = "Edgeraft-Timeout"
