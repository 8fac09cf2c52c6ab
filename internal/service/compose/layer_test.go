package compose

import (
	"encoding/base64"
	"testing"
)

func TestOnlyFilesWithContentCount(t *testing.T) {
	for stat, want := range map[string]bool{
		`{"name":"db","size":2,"mode":420}`:                              true,
		`{"name":"empty","size":0,"mode":420}`:                           false,
		`{"name":"folder","size":4096,"mode":2147484141}`:                false,
		`{"name":"link","size":2,"mode":134218239,"linkTarget":"/a/db"}`: false,
		``: true,
	} {
		if describesContent(base64.StdEncoding.EncodeToString([]byte(stat))) != want {
			t.Errorf("%s has content: %t", stat, !want)
		}
	}
}
