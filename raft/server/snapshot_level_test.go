package server

import "testing"

func TestOnlyABarredLevelWaitsWithItsSnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		used, barred  int
		delayed, want bool
	}{
		"a level below the bar":           {used: 5, barred: 6, delayed: true, want: true},
		"no bar":                          {used: 6, barred: 0, delayed: true, want: true},
		"a barred level during the delay": {used: 6, barred: 6, delayed: true, want: false},
		"a barred level without a delay":  {used: 6, barred: 6, delayed: false, want: true},
	} {
		s := &Server{snapshotDelayed: c.delayed}
		s.cfg = Config{SnapshotLevel: 4, BarredLevel: c.barred, UsedLevel: func() int { return c.used }}
		if got := s.levelNeedsSnapshot(); got != c.want {
			t.Errorf("%s: the level needs a snapshot: %v, want %v", name, got, c.want)
		}
	}
}
