package replica

// StallCard makes all work on the store wait, as a slow flush does.
func (r *Replica) StallCard() (resume func()) {
	r.disk.Lock()
	return r.disk.Unlock
}
