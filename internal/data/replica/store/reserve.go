package store

import "cmp"

// Reserved returns the bytes of a disk that are left to other programs.
func (c Config) Reserved() int64 { return cmp.Or(c.Reserve, defaultReserve) }
