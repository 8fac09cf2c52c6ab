package replica

import "github.com/edgeraft/edgeraft/internal/failover/data/takeover"

// StallCard makes all work on the store wait, as a slow flush does.
func (r *Replica) StallCard() (resume func()) {
	r.disk.Lock()
	return r.disk.Unlock
}

// Copy returns what the device would tell a peer of its copy. open is false while the store is not.
func (r *Replica) Copy() (own takeover.Copy, open bool) {
	v, _ := r.readView()
	return v.copy, v.broken == nil
}

const MaxLeftOut = maxLeftOut
