package web

import (
	"fmt"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/kv"
)

const (
	// maxValues is the number of keys that the page lists at once. The filter finds the others.
	maxValues = 50
	// previewRunes is the length of a value that the reader has not opened.
	previewRunes = 300
	// searchBatch is the number of keys that a search reads at once. Changes wait meanwhile.
	searchBatch = 500
)

// Keys is the shared state, with the prefixes of the keys that the page may show.
type Keys struct {
	Store *kv.Store
	Shown []string
}

// valuesUpdate is the answer to a request for values.
type valuesUpdate struct {
	// Confirmed means that a leader has confirmed the values during this request.
	Confirmed bool `json:"confirmed"`
	// Seen changes with the keys. The page sends it with its next request for the same filter.
	Seen   string  `json:"seen"`
	Values *Values `json:"values,omitempty"` // absent if the page already has them
}

// Values has the first keys that match a filter.
type Values struct {
	Shown []string `json:"shown"`
	Items []Value  `json:"items"`
	More  bool     `json:"more,omitempty"`
}

// Value is a key with its value.
type Value struct {
	Key    string `json:"key"`
	Text   string `json:"text"`
	Binary bool   `json:"binary,omitempty"` // the value is no UTF-8, and Text is empty
	Long   bool   `json:"long,omitempty"`   // Text is only the beginning, unless the reader has opened the key
}

// serveValues takes the parameters filter, open and seen.
func (s *Server) serveValues(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	keys := s.source.Keys()
	// The confirmation comes first, so that the values are at least as new as it says.
	u := valuesUpdate{Confirmed: len(keys.Shown) == 0 || s.source.Confirm(r.Context()) == nil}
	u.Seen = fmt.Sprintf("%d-%d", keys.Store.Applied(), len(keys.Shown))
	if u.Seen != query.Get("seen") {
		s.searching.Lock()
		values, err := keys.search(query.Get("filter"), query.Get("open"))
		s.searching.Unlock()
		if err != nil {
			refuseUnanswered(w, r, err)
			return
		}
		u.Values = &values
	}
	writeJSON(w, http.StatusOK, u)
}

// search returns the shown keys whose name or value has the filter in any case. The key opened has its whole value.
func (k Keys) search(filter, opened string) (Values, error) {
	found := Values{Shown: append([]string{}, k.Shown...), Items: []Value{}}
	filter = fold(strings.TrimSpace(filter)) // The keyboard of a phone adds a space to a word.
	cursor := k.Store.Cursor(access.Covered(k.Shown, kv.Select("")))
	defer cursor.Close()
	for {
		var batch []kv.Item
		err := cursor.Peek(func(it kv.Item) bool {
			batch = append(batch, it)
			return len(batch) < searchBatch
		})
		if err != nil || len(batch) == 0 {
			return found, err
		}
		for _, it := range batch {
			if !matches(it, filter) {
				continue
			}
			if found.More = len(found.Items) == maxValues; found.More {
				return found, nil
			}
			found.Items = append(found.Items, valueOf(it, it.Key == opened))
		}
		cursor.Pass(batch[len(batch)-1].Key)
	}
}

// fold uses capitals, because some letters have two small forms, such as the Greek sigma.
func fold(text string) string { return strings.ToUpper(text) }

func matches(it kv.Item, foldedFilter string) bool {
	if strings.Contains(fold(it.Key), foldedFilter) {
		return true
	}
	return utf8.Valid(it.Value) && strings.Contains(fold(string(it.Value)), foldedFilter)
}

func valueOf(it kv.Item, whole bool) Value {
	if !utf8.Valid(it.Value) {
		return Value{Key: it.Key, Binary: true}
	}
	v := Value{Key: it.Key, Text: fmt.Sprintf("%.*s", previewRunes, it.Value)}
	v.Long = len(v.Text) < len(it.Value)
	if whole {
		v.Text = string(it.Value)
	}
	return v
}
