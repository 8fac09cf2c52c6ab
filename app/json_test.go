package app

import (
	"regexp"
	"strings"
	"testing"
)

func TestTypedJSON(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	for body, want := range map[string]string{
		"\ufeff" + `{"then":[{"op":"put","key":"k","value":"v","ttl":30}]}`: `"succeeded":true`,
		`{"then":[{"op":"put","key":"k","value":5}]}`:                       "value must be a string (found: number)",
		`{"then":[{"op":"put","key":"k","ttl":true}]}`:                      "ttl must be a string (found: bool)",
		`{"compare":[{"key":"k","index":"1"}]}`:                             "index must be a whole number",
		`{"then":{}}`:                                                       "then must be an array",
		`[]`:                                                                "it must be an object",
	} {
		if got := s.call("POST", "/v1/txn", body).body; !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", body, got, want)
		}
	}
	if list := s.call("GET", "/v1/kv", "").body; !regexp.MustCompile(`"expires_in_ms":[123]\d{4}\b`).MatchString(list) {
		t.Errorf("a TTL of 30 is not 30 s: %s", list)
	}
}
