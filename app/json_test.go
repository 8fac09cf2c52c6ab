package app

import (
	"regexp"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
)

func TestTypedJSON(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	for body, want := range map[string]string{
		"\ufeff" + `{"then":[{"op":"put","key":"k","value":"v","ttl":30}]}`:    `"succeeded":true`,
		`{"then":[{"op":"put","key":"k","value":5}]}`:                          "value must be a string (found: number)",
		`{"then":[{"op":"put","key":"k","ttl":true}]}`:                         "ttl must be a string (found: bool)",
		`{"compare":[{"key":"k","index":"1"}]}`:                                "index must be a whole number",
		`{"then":{}}`:                                                          "then must be an array",
		`{"then":[5]}`:                                                         "then[0] must be an object (found: number)",
		`{"then":[{"op":"put","key":"s/\ud800","value":""}]}`:                  "invalid surrogate",
		`{"then":[{"op":"put","key":"s/\udc80","value":""}]}`:                  "invalid surrogate",
		`{"then":[{"op":"delete","key":"a","key":"b"}]}`:                       "duplicate",
		`{"then":[{"op":"put","key":"e","value":"","ttl":""}]}`:                "then[0]: ttl=",
		`{"then":[{"op":"delete","kye":"a"}]}`:                                 `unknown field \"kye\"`,
		`{"Then":[{"Op":"put","Key":"n","value":"v","ttl":null}],"else":null}`: `"succeeded":true`,
		`[]`: "it must be an object",
	} {
		if got := s.call("POST", "/v1/txn", body).body; !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", body, got, want)
		}
	}
	if list := s.call("GET", "/v1/kv", "").body; !regexp.MustCompile(`"expires_in_ms":[123]\d{4}\b`).MatchString(list) {
		t.Errorf("a TTL of 30 is not 30 s: %s", list)
	}
}

func TestValuesAreCountedBeforeTheyAreDecoded(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	list := func(element string, n int) string { return "[" + strings.Repeat(element+",", n-1) + element + "]" }
	s.expect(`POST /v1/txn {"then":`+list("{}", 40_000)+"}", 400, "4096 values")
	puts := list(`{"op":"put","key":"k","ttl":"1h","value_base64":null,"value":"\"`+strings.Repeat(",", 100)+`\\"}`, kv.MaxSteps)
	s.expect(`POST /v1/txn {"compare":`+list(`{"key":"k","index":0}`, kv.MaxSteps)+`,"then":`+puts+`,"else":`+puts+"}", 200, "")
}
