package idle

import (
	"runtime"
	"testing"
	"time"
)

func TestOnlyAnIdleStandbyHasOneProcessor(t *testing.T) {
	most := min(runtime.NumCPU(), maxProcessors)
	if n := processors(false, time.Millisecond); n != 1 {
		t.Errorf("an idle standby has %d", n)
	}
	if n := processors(true, 0); n != most {
		t.Errorf("an idle holder has %d", n)
	}
	// A first copy is limited by the card, and leaves the processor idle for most of the time.
	if n := processors(false, adaptEvery/20); n != most {
		t.Errorf("a standby that copies has %d", n)
	}
}
