package api

// Lock is a lock of the cluster, as the answering device knows it.
type Lock struct {
	Name string `json:"name"`
	// Owner is the ID of the device that holds the lock. It is absent while the lock is free.
	// OwnerName is the label of the device.
	Owner     string `json:"owner,omitempty"`
	OwnerName string `json:"owner_name,omitempty"`
	// Token grows with each new owner. A storage system can refuse writes with an older token.
	Token uint64 `json:"token,omitempty"`
	TTLMS int64  `json:"ttl_ms,omitempty"`
	// LeaseMS is the short lease that the owner has asked for. NoLease, in the answer to that call, says why it has none.
	LeaseMS int64  `json:"lease_ms,omitempty"`
	NoLease string `json:"no_lease,omitempty"`
	Address string `json:"address,omitempty"` // the floating address of the lock
	// State is one of the constants below. SinceMS is the time in this state.
	State   string `json:"state"`
	SinceMS int64  `json:"since_ms"`
	// Successor is the device that the owner has to hand the lock to. The owner ends its program
	// and then releases the lock.
	Successor string `json:"successor,omitempty"`
	// Pin identifies the pin that keeps the lock with its owner. It is absent for a lock with a lease.
	Pin uint64 `json:"pin,omitempty"`
	// LostBy is the label of the device that lost the lock by its silence, while the next owner has it.
	LostBy string `json:"lost_by,omitempty"`
	// Waiting has the names of the other devices on which a program waits for the lock.
	Waiting []string `json:"waiting,omitempty"`
}

// The states of locks.
const (
	LockHeld = "held"
	LockFree = "free"
	// LockStopped means that this device had the lock and stopped its program because it lost
	// contact with the majority.
	LockStopped = "stopped"
	// LockUnknown means that another device had the lock when this device last heard a leader.
	LockUnknown = "unknown"
)

// Locks is the answer to GET /v1/locks.
type Locks struct {
	Locks []Lock `json:"locks"`
}

// The error codes of locks.
const (
	CodeLockHeld  = "lock_held"  // 409: another program has the lock, or had it recently; not acquired
	CodeLockLost  = "lock_lost"  // 409: this token no longer holds the lock
	CodeRanLately = "ran_lately" // 409: the job started within the given time; do not start it now
	CodeNoWaiter  = "no_waiter"  // 409: no program waits for the lock on that device; not moved
)
