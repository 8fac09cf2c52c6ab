package agent

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// usualMemory is the memory limit of the Go runtime while the live data leave room below it. Without a
	// limit, the heap grows to twice the live data.
	usualMemory = 64 << 20
	// memoryHeadroom is the room beside the live data, for garbage and for the runtime's own tables.
	memoryHeadroom = 12 << 20
)

// followLiveHeap sets the memory limit now and after each garbage collection, up to most. A fixed low
// limit would keep the collector running all the time once the live data reach it.
func followLiveHeap(most int64) {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"},
		{Name: "/gc/scan/heap:bytes"},
	}
	metrics.Read(samples)
	live := int64(samples[0].Value.Uint64() + samples[1].Value.Uint64())
	// A collection takes time for the data with pointers, so they earn more room.
	room := memoryHeadroom + int64(samples[2].Value.Uint64())/2
	debug.SetMemoryLimit(min(max(live+room, usualMemory), most))
	runtime.AddCleanup(new(*byte), followLiveHeap, most)
}
