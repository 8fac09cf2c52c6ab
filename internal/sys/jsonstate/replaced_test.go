package jsonstate

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// labels keeps its map in an unexported field.
type labels struct{ all map[string]bool }

func (l labels) MarshalJSON() ([]byte, error) { return json.Marshal(l.all) }

func (l *labels) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &l.all) }

func TestWriteToAReplacedPartIsRefused(t *testing.T) {
	type shop struct {
		Stock  map[string]int
		Config *struct{ Open bool }
		Labels labels
	}
	for want, write := range map[string]func(held, live *shop){
		"state.Stock.pear was changed":     func(held, _ *shop) { held.Stock["pear"] = 0 },
		"state.Stock.apple was changed":    func(held, _ *shop) { delete(held.Stock, "apple") },
		"state.Config.Open was changed":    func(held, _ *shop) { held.Config.Open = true },
		"state.Labels.all.new was changed": func(held, _ *shop) { held.Labels.all["new"] = true },
		"<nil>":                            func(_, live *shop) { live.Stock["pear"], live.Config.Open = 1, true },
	} {
		held := shop{Stock: map[string]int{"apple": 1}, Config: new(struct{ Open bool }), Labels: labels{map[string]bool{}}}
		live := held
		c := New(&live)
		first, _ := c.EncodeFirst(&live)
		for range 2 {
			if err := c.Decode(first, &live, false); err != nil {
				t.Fatal(err)
			}
		}
		write(&held, &live)
		if _, err := c.Encode(&live); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("want %q, got %v", want, err)
		}
		// A clone is used beside Apply, so it must not read what Apply may write.
		if _, err := c.Clone().Encode(new(shop)); err != nil {
			t.Errorf("the clone: %v", err)
		}
	}
}
