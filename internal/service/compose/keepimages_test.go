package compose

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// fixedAnswer is an engine that gives the same answer to each question.
type fixedAnswer string

func (a fixedAnswer) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(string(a)))}, nil
}

// listContainers has the engine list a new container of edgeraft for each part, with the image "new".
func listContainers(t *testing.T, parts ...string) {
	usual := engine.Transport
	t.Cleanup(func() { engine.Transport = usual })
	var all []container
	for _, part := range parts {
		all = append(all, container{ID: part, State: "created", ImageID: "new", Labels: map[string]string{labelProject: "shop", labelService: "shop", labelPart: part}})
	}
	text, err := json.Marshal(all)
	if err != nil {
		t.Fatal(err)
	}
	engine.Transport = fixedAnswer(text)
}

func TestImageThatHasNeverRunIsHeld(t *testing.T) {
	listContainers(t, "app", "cache", "db")
	p := layered(t)
	err := p.HoldOtherImages(t.Context(), map[string]string{"app": "old", "db": "new"})
	if held := p.Stopped().Parts; err != nil || !slices.Equal(held, []string{"app"}) {
		t.Errorf("%v, %v", held, err)
	}
}
