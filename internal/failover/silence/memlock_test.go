package silence

import (
	"testing"

	"golang.org/x/sys/unix"
)

// Only a kernel before 5.11 refuses a gate for this limit. integration/guest has one with -system bullseye.
func TestMemoryLimitIsLiftedOnlyForAWhile(t *testing.T) {
	limit := func() (l unix.Rlimit) {
		must(t, unix.Getrlimit(unix.RLIMIT_MEMLOCK, &l))
		return l
	}
	usual := limit()
	defer func() { must(t, unix.Setrlimit(unix.RLIMIT_MEMLOCK, &usual)) }()
	none := unix.Rlimit{Cur: 0, Max: usual.Max}
	must(t, unix.Setrlimit(unix.RLIMIT_MEMLOCK, &none))

	restore := liftMemoryLimit()
	if lifted := limit(); lifted.Cur < usual.Max {
		t.Errorf("the lifted limit is %+v", lifted)
	}
	restore()
	if restored := limit(); restored != none {
		t.Errorf("the restored limit is %+v", restored)
	}
}
