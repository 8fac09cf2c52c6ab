package comms

// backlog has the sizes of the last messages that were put into the channel of Received. The length of the channel
// tells how many of these messages still wait.
type backlog struct {
	// sizes is a ring, in which add writes the element next.
	sizes [maxReceived]int32
	next  int
}

func (b *backlog) add(size int) {
	b.sizes[b.next] = int32(size)
	b.next = (b.next + 1) % maxReceived
}

// bytes returns the size of the last count messages.
func (b *backlog) bytes(count int) (sum int) {
	for i := range count {
		sum += int(b.sizes[(b.next+maxReceived-1-i)%maxReceived])
	}
	return sum
}

// hasReceiveRoom reports whether the channel of Received may take a message of this size.
func (c *Comms) hasReceiveRoom(size int) bool {
	if size <= largeMessage {
		return len(c.received) < maxReceived
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	waiting := len(c.received)
	return waiting < maxReceived && c.backlog.bytes(waiting)+size <= maxReceivedBytes
}
