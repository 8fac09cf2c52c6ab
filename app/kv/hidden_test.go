package kv

import "testing"

func TestOwnKeysAreListedOnlyOnRequest(t *testing.T) {
	s := New(Options{})
	for _, key := range []string{".edgeraft/files/x", "edgeraft/once/backup", "edgeraft/once-failed/backup/x", "edgeraft/demoted/x", "edgeraft/open", "edgeraft/open-set", "edgeraft/web", "edgeraft/webcam"} {
		s.set(key, item{index: 1})
	}
	for prefix, want := range map[string]int{"": 1, "edge": 1, "edgeraft/": 7, "edgeraft/once/": 1, ".": 0, ".edgeraft/": 1} {
		if got := s.List(ListQuery{Prefix: prefix}).Items; len(got) != want {
			t.Errorf("prefix %q lists %v, want %d keys", prefix, got, want)
		}
	}
}
