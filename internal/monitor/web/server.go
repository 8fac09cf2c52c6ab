// Package web serves the read-only status page of the cluster. One token opens the page and the
// metrics on every device.
//
// The page shows the answer and the findings of the status, and adds no judgement of its own. A
// request for a view waits for a change, so an open page costs one small request in four seconds.
// The port of the page is a replicated key, so one command opens the page on all devices.
package web

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	_ "embed" // the page
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/netutil"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/httpwrite"
)

const (
	// DefaultPort is the TCP port of the page. The agents use the UDP port with the same number.
	DefaultPort = 7521

	maxConnections = 32
	maxHeaderBytes = 8 << 10
	headerTimeout  = 5 * time.Second
	idleTimeout    = 30 * time.Second
	writeTimeout   = 20 * time.Second // for a client to read an answer
	// viewTimeout limits the wait of a request for a new view. The page reports a device as lost
	// if there is no answer after a slightly longer time (LOST in page.html).
	viewTimeout = 4 * time.Second

	viewPath = "/v1/view"
)

// readPaths are the calls of the socket that the token allows. They change nothing.
var readPaths = map[string]bool{"/metrics": true, "/healthz": true, "/readyz": true, "/v1/status": true, "/v1/kv": true}

//go:embed page.html
var page string

// policy is the Content-Security-Policy. It allows only the script of the page, and only requests
// to its own server.
var policy = func() string {
	_, script, _ := strings.Cut(page, "<script>")
	script, _, _ = strings.Cut(script, "</script>")
	sum := sha256.Sum256([]byte(script))
	return "default-src 'none'; script-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) +
		"'; style-src 'unsafe-inline'; img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}()

// Source provides the data of the page. The agent implements it.
type Source interface {
	Facts(ctx context.Context) (Facts, error)
	// Changed returns a channel that is closed at the next change.
	Changed() <-chan struct{}
	// Token returns the valid token, or "" while the device starts. needed is false while the device
	// has no cluster key, because there is nothing to protect yet.
	Token() (token string, needed bool)
}

// Server serves the page. It is safe for concurrent use.
type Server struct {
	source Source
	calls  http.Handler // the calls of the socket
	log    *slog.Logger

	mu     sync.Mutex
	port   int
	server *http.Server
	failed string // the last logged error of Listen

	viewMu sync.Mutex
	viewer viewer
}

// New returns a Server that does not listen yet. calls handles the calls of the socket.
func New(source Source, calls http.Handler, log *slog.Logger) *Server {
	return &Server{source: source, calls: calls, log: log}
}

// Listen serves the page at port, and stops serving it at the previous port. Port 0 closes the
// page, and never fails.
func (s *Server) Listen(port int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if port == s.port {
		return nil
	}
	if s.server != nil {
		_ = s.server.Close() // browsers repeat their requests
		s.server, s.port = nil, 0
		s.log.Info("the web page is closed")
	}
	if port == 0 {
		return nil
	}
	l, err := listen(port)
	if err != nil {
		if err.Error() != s.failed {
			s.failed = err.Error()
			s.log.Warn(s.failed)
		}
		return err
	}
	s.port, s.failed = port, ""
	s.server = &http.Server{
		Handler: s, ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout, WriteTimeout: writeTimeout, MaxHeaderBytes: maxHeaderBytes,
		ErrorLog: slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
	}
	s.log.Info("the web page is open for the local network", "port", port)
	go func(server *http.Server) {
		if err := server.Serve(netutil.LimitListener(localListener{l}, maxConnections)); !errors.Is(err, http.ErrServerClosed) {
			s.log.Error("the web page ended", "error", err)
		}
	}(s.server)
	return nil
}

// CheckPort returns the error that Listen would have, and leaves the page where it is.
func (s *Server) CheckPort(port int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if port == 0 || port == s.port {
		return nil
	}
	l, err := listen(port)
	if err != nil {
		return err
	}
	return l.Close()
}

func listen(port int) (net.Listener, error) {
	l, err := net.Listen("tcp", fmt.Sprintf(":%d", port))
	if err != nil {
		return nil, fmt.Errorf("open the web page: %w; another port may be free: edgeraft web --port %d", err, port+1)
	}
	return l, nil
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	httpwrite.Serve(w, r, writeTimeout, s.serveRequest)
}

func (s *Server) serveRequest(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h["Date"] = nil // the clock of a device may be wrong (RFC 9110, 6.6.1)
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store")
	switch path := r.URL.EscapedPath(); {
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		h.Set("Allow", "GET, HEAD")
		refuse(w, http.StatusMethodNotAllowed, api.CodeBadRequest, "This address is read-only. Use the socket for changes.")
	case path == "/":
		h.Set("Content-Type", "text/html; charset=utf-8")
		_, _ = w.Write([]byte(page))
	case path != viewPath && !readPaths[path]:
		refuse(w, http.StatusNotFound, api.CodeNotFound, "There is nothing at "+path+".")
	case app.CheckSite(r) != nil:
		refuse(w, http.StatusForbidden, api.CodeForbidden, "Open this page by the IP address of the device. `edgeraft web` prints it.")
	case !s.allows(r):
		h.Set("WWW-Authenticate", "Bearer")
		refuse(w, http.StatusUnauthorized, api.CodeForbidden, "The link lacks its token, or the key of the cluster has changed.")
	case path == viewPath:
		s.serveView(w, r)
	default:
		s.calls.ServeHTTP(w, r)
	}
}

// allows reports whether the request has a valid token, or needs none.
func (s *Server) allows(r *http.Request) bool {
	token, needed := s.source.Token()
	given := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	return !needed || token != "" && subtle.ConstantTimeCompare([]byte(given), []byte(token)) == 1
}

// update is the answer to a request for a view.
type update struct {
	Time int64  `json:"time"`           // milliseconds since 1970 by the clock of this device
	Seen string `json:"seen"`           // the checksum of the view; the page sends it with its next request
	View *View  `json:"view,omitempty"` // absent if the page already has it
	// Applied changes with the keys and values.
	Applied uint64 `json:"applied"`
}

// serveView answers as soon as the view differs from the one that the page has, or after
// viewTimeout.
func (s *Server) serveView(w http.ResponseWriter, r *http.Request) {
	timeout := time.NewTimer(viewTimeout)
	defer timeout.Stop()
	for expired := false; ; {
		changed := s.source.Changed()
		f, err := s.source.Facts(r.Context())
		if err != nil {
			refuse(w, http.StatusServiceUnavailable, api.CodeInternal, "The agent could not read its status: "+err.Error())
			return
		}
		s.viewMu.Lock()
		view := s.viewer.view(f)
		s.viewMu.Unlock()
		data, _ := json.Marshal(view) // never fails for texts and numbers
		u := update{Time: f.Now.UnixMilli(), Applied: f.Applied, Seen: fmt.Sprintf("%08x", crc32.ChecksumIEEE(data))}
		if u.Seen != r.URL.Query().Get("seen") {
			u.View = &view
		}
		if u.View != nil || expired {
			writeJSON(w, http.StatusOK, u)
			return
		}
		select {
		case <-changed:
		case <-timeout.C:
			expired = true
		case <-r.Context().Done():
			return
		}
	}
}

func refuse(w http.ResponseWriter, status int, code, message string) {
	writeJSON(w, status, api.Error{Error: api.ErrorDetail{Code: code, Message: message}})
}

func writeJSON(w http.ResponseWriter, status int, answer any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(answer) // fails only if the client has disconnected
}
