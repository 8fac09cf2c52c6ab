package fspath

import "testing"

func TestWithin(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"/a", "/a"}: true, {"/a/b", "/a"}: true, {"/a", "/a/"}: true, {"/a", "/"}: true, {"0/b", "0"}: true,
		{"/ab", "/a"}: false, {"/a", "/a/b"}: false, {"a", "/"}: false, {"", "/a"}: false,
	} {
		if got := Within(pair[0], pair[1]); got != want {
			t.Errorf("Within(%q, %q) = %v", pair[0], pair[1], got)
		}
	}
}
