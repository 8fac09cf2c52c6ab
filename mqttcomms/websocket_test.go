package mqttcomms

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestWebSocketURLs(t *testing.T) {
	for text, want := range map[string]string{
		"ws://b":            "b:80 ws://b/mqtt",
		"wss://b":           "b:443 wss://b/mqtt",
		"wss://b:8884/":     "b:8884 wss://b:8884/",
		"ws://[::1]/a%2Fb/": "[::1]:80 ws://[::1]/a%2Fb/",
	} {
		if b, err := parseBroker(text); err != nil || b.address+" "+b.web.String() != want {
			t.Errorf("%s: %+v, %v, want %s", text, b, err, want)
		}
	}
	for _, text := range []string{"ws://", "wss://b/mqtt?token=secret", "mqtt://b/mqtt"} {
		if err := ParseBroker(text); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestWebSocketAtTheWrongPlace(t *testing.T) {
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	endless := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Padding", strings.Repeat("x", 2*maxHandshake))
	}))
	defer endless.Close()
	for address, want := range map[string]string{
		web.Listener.Addr().String():     "404 Not Found",
		endless.Listener.Addr().String(): "EOF",
	} {
		x := ExamineLogin(t.Context(), Access{}, "ws://"+address)
		if x.Fault != FaultWebSocket || !strings.Contains(x.Err.Error(), want) {
			t.Errorf("%s: %v, want %q", x.Fault, x.Err, want)
		}
	}
}

// Mosquitto closes the connection without an answer.
func TestPlainURLAtAPortForWebSocket(t *testing.T) {
	x := ExamineLogin(t.Context(), Access{}, "mqtt://"+listen(t, answerOnce()))
	if x.Fault != FaultEnded || !strings.Contains(x.Err.Error(), "ws://") {
		t.Errorf("%s: %v", x.Fault, x.Err)
	}
}
