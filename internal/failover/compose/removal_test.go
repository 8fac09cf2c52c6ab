package compose

import "testing"

func TestOnlyARemovalNeedsNoConsent(t *testing.T) {
	const before = `{"name":"a","services":{"app":{"image":"x","depends_on":{"side":{}}},"side":{},"db":{}},"volumes":{"v":{"name":"v"},"w":{}}}`
	for after, want := range map[string]bool{
		`{"name":"a","services":{"app":{"image":"x"},"db":{}},"volumes":{"v":{"name":"v"}}}`:     true,
		`{"name":"a","services":{"app":{"image":"x"},"db":{}}}`:                                  true,
		`{"name":"a","services":{"app":{"image":"x"},"side":{}}}`:                                false,
		`{"name":"a","services":{"app":{"image":"x","privileged":true},"db":{}}}`:                false,
		`{"name":"a","services":{"app":{"image":"x"},"db":{}},"volumes":{"v":{"name":"other"}}}`: false,
		`{"name":"a","services":{"app":{"image":"x"},"db":{},"new":{}}}`:                         false,
		before: false,
	} {
		if err := checkOnlyLacks([]byte(before), []byte(after), []string{"side"}); (err == nil) != want {
			t.Errorf("%s: %v", after, err)
		}
	}
}
