package appstate

import (
	"hash/crc32"
	"io"
	"os"
	"sync"
)

// SumOfBinary returns the checksum of the file that runs, also if a new one has replaced it. It is 0 if that is unknown.
var SumOfBinary = sync.OnceValue(func() uint32 {
	file, err := os.Open("/proc/self/exe")
	if err != nil {
		return 0
	}
	defer file.Close()
	sum := crc32.NewIEEE()
	if _, err := io.Copy(sum, file); err != nil {
		return 0
	}
	return sum.Sum32()
})
