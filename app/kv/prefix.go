package kv

import "strings"

// prefixSamples bounds the work of MainPrefix.
const prefixSamples = 2048

// MainPrefix returns the first level, with its slash, of the keys that take more than half of the room of all keys,
// or "". It leaves out private keys. Of many keys it looks at an even sample, so it is an estimate.
func (s *Store) MainPrefix() string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	stride := s.order.before(privatePrefix)/prefixSamples + 1
	byPrefix := map[string]int{}
	total := 0
	next := 0
	for _, chunk := range s.order.chunks {
		for ; next < len(chunk) && !isPrivate(chunk[next]); next += stride {
			key := chunk[next]
			it := s.items[key]
			byPrefix[key[:strings.IndexByte(key, '/')+1]] += it.cost(key)
			total += it.cost(key)
		}
		next = max(next-len(chunk), 0)
	}
	for prefix, bytes := range byPrefix {
		if bytes > total/2 {
			return prefix
		}
	}
	return ""
}
