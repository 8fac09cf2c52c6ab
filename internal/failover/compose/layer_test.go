package compose

import (
	"encoding/base64"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// slowEngine takes two minutes to list one added file.
type slowEngine struct{}

func (slowEngine) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(2 * time.Minute):
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`[{"Path": "/db", "Kind": 1}]`))}, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

func TestLargeImageGetsItsTime(t *testing.T) {
	usual := engine.Transport
	t.Cleanup(func() { engine.Transport = usual })
	engine.Transport = slowEngine{}
	testenv.Bubble(t, func(t *testing.T) {
		added, err := notes(t).addedFiles(t.Context(), "web", []container{made("a", "web", "/srv/a/compose.yaml")})
		if err != nil || len(added) != 1 {
			t.Errorf("%v, %v", added, err)
		}
	})
}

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
