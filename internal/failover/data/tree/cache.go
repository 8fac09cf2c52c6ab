package tree

import "sync"

// cacheBlocks is the size of a Cache: 4 MiB. A new block replaces the oldest one.
const cacheBlocks = 1024

// Cache has recent blocks by their hashes. It is safe for concurrent use.
type Cache struct {
	mu     sync.Mutex
	byHash map[uint64]*cached
	ring   [cacheBlocks]cached
	next   int
}

type cached struct {
	hash  uint64
	block *Block
}

// Add stores a copy of a block. A nil Cache stores nothing.
func (c *Cache) Add(hash uint64, b *Block) { c.Replace(Unknown, hash, b) }

// Replace is Add for a block whose predecessor is no longer needed.
func (c *Cache) Replace(old, hash uint64, b *Block) {
	if c == nil || hash == Zero {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byHash == nil {
		c.byHash = map[uint64]*cached{}
	}
	slot := c.byHash[old]
	if slot == nil {
		slot = &c.ring[c.next]
		c.next = (c.next + 1) % cacheBlocks
	}
	if slot.block == nil {
		slot.block = new(Block)
	}
	if c.byHash[slot.hash] == slot {
		delete(c.byHash, slot.hash)
	}
	slot.hash = hash
	*slot.block = *b
	c.byHash[hash] = slot
}

// Get copies the block with this hash to b, and reports whether it could.
func (c *Cache) Get(hash uint64, b *Block) bool {
	if hash == Zero {
		clear(b[:])
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	slot := c.byHash[hash]
	if slot != nil {
		*b = *slot.block
	}
	return slot != nil
}

// Clear frees the memory of all blocks.
func (c *Cache) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byHash != nil {
		c.byHash = nil
		clear(c.ring[:])
	}
}
