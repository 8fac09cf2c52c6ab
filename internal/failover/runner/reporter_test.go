package runner

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestReportReachesAnEarlierAgent(t *testing.T) {
	socket := filepath.Join(testenv.ShortDir(t), "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	taken := make(chan string, 1)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		if strings.Contains(string(body), "generation") || strings.Contains(string(body), "cause") {
			http.Error(w, `{"error":{"code":"bad_request","message":"unknown field"}}`, http.StatusBadRequest)
			return
		}
		taken <- string(body)
		_, _ = io.WriteString(w, "{}")
	})}}
	server.Start()
	defer server.Close()
	r := &Reporter{agent: client.New(socket), name: "wiki", report: api.ProgramReport{State: api.ProgramStandby, Detail: "x", Generation: 1}}
	r.send(t.Context(), 1, 1)
	if len(taken) == 0 {
		t.Error("the agent has taken no report")
	}
}
