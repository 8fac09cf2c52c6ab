// Package web serves the read-only status page of the cluster. One token opens the page and the
// metrics on every device. It travels without encryption, so it reads only the keys that a person has chosen.
//
// The page shows the answer and the findings of the status, and adds no judgement of its own. A
// request for a view waits for a change, so an open page costs one small request in four seconds.
// All devices merge their Settings, so one command opens or closes the page everywhere.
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
	"sync/atomic"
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
	// farewellTimeout is the time in which open pages learn that the page is closed.
	farewellTimeout = 500 * time.Millisecond
)

// errClosed ends the requests at a port that a person has closed.
var errClosed = errors.New("the web page is closed")

// routes has all that the token allows. Nothing in it changes the cluster.
var routes = map[string]func(*Server, http.ResponseWriter, *http.Request){
	"/v1/view":   (*Server).serveView,
	"/v1/values": (*Server).serveValues,
	"/v1/status": (*Server).serveStatus,
	"/v1/kv":     (*Server).serveShownKeys,
	"/metrics":   (*Server).serveAsSocket,
	"/healthz":   (*Server).serveAsSocket,
	"/readyz":    (*Server).serveAsSocket,
}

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
	Keys() Keys
	// Confirm returns nil if the keys have all changes that were committed before the call.
	Confirm(ctx context.Context) error
}

// Calls are the calls of the socket. app.Server implements them.
type Calls interface {
	http.Handler
	ServeReader(w http.ResponseWriter, r *http.Request, prefixes []string)
}

// Server serves the page. It is safe for concurrent use.
type Server struct {
	source Source
	calls  Calls
	log    *slog.Logger

	mu     sync.Mutex
	port   int
	server *http.Server
	end    context.CancelCauseFunc // of the requests to server

	// problem has no lock, because a closing holds mu while it waits for requests that read the status.
	problem atomic.Value

	viewMu sync.Mutex
	viewer viewer

	searching sync.Mutex // lets the searches of all readers use at most one core
}

// New returns a Server that does not listen yet.
func New(source Source, calls Calls, log *slog.Logger) *Server {
	return &Server{source: source, calls: calls, log: log}
}

// Listen serves the page at port, and stops serving it at the previous port. Port 0 closes the
// page, and never fails.
func (s *Server) Listen(port int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if port == s.port {
		s.problem.Store("")
		return nil
	}
	if s.server != nil {
		s.stop(errClosed)
		s.log.Info("the web page is closed")
	}
	if port == 0 {
		return nil
	}
	l, err := listen(port)
	if err != nil {
		s.problem.Store(err.Error())
		return err
	}
	s.port = port
	s.problem.Store("")
	requests, end := context.WithCancelCause(context.Background())
	s.end = end
	s.server = &http.Server{
		BaseContext: func(net.Listener) context.Context { return requests },
		Handler:     s, ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout, WriteTimeout: writeTimeout, MaxHeaderBytes: maxHeaderBytes,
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

// Problem returns why the last call of Listen has failed, or "".
func (s *Server) Problem() string {
	problem, _ := s.problem.Load().(string)
	return problem
}

// Stop ends the page with its agent. Open pages keep asking, because the agent may start again.
func (s *Server) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.server != nil {
		s.stop(nil)
	}
}

// stop frees the port. The waiting requests end with this cause.
func (s *Server) stop(cause error) {
	s.end(cause)
	ctx, cancel := context.WithTimeout(context.Background(), farewellTimeout)
	defer cancel()
	_ = s.server.Shutdown(ctx) // Close ends the connections that are left.
	_ = s.server.Close()
	s.server = nil
	s.port = 0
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
	token, needed := s.source.Token()
	switch path := r.URL.EscapedPath(); {
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		h.Set("Allow", "GET, HEAD")
		refuse(w, http.StatusMethodNotAllowed, api.CodeBadRequest, "This address is read-only. Use the socket for changes.")
	case path == "/":
		h.Set("Content-Type", "text/html; charset=utf-8")
		_, _ = w.Write([]byte(page))
	case routes[path] == nil:
		refuse(w, http.StatusNotFound, api.CodeNotFound, "There is nothing at "+path+".")
	case app.CheckSite(r) != nil:
		refuse(w, http.StatusForbidden, api.CodeForbidden, "Open this page by the IP address of the device. `edgeraft web` prints it.")
	case needed && token == "":
		refuse(w, http.StatusServiceUnavailable, api.CodeInternal, "The agent is starting.")
	case needed && !hasToken(r, token):
		h.Set("WWW-Authenticate", "Bearer")
		refuse(w, http.StatusUnauthorized, api.CodeForbidden, "The link lacks its token, or it has ended.")
	default:
		routes[path](s, w, r)
	}
}

func (s *Server) serveAsSocket(w http.ResponseWriter, r *http.Request) { s.calls.ServeHTTP(w, r) }

func (s *Server) serveShownKeys(w http.ResponseWriter, r *http.Request) {
	s.calls.ServeReader(w, r, s.source.Keys().Shown)
}

func (s *Server) serveStatus(w http.ResponseWriter, r *http.Request) {
	f, err := s.source.Facts(r.Context())
	if err != nil {
		refuseUnanswered(w, r, err)
		return
	}
	writeJSON(w, http.StatusOK, f.Status)
}

func hasToken(r *http.Request, token string) bool {
	given := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	return subtle.ConstantTimeCompare([]byte(given), []byte(token)) == 1
}

// update is the answer to a request for a view.
type update struct {
	Time int64  `json:"time"`           // milliseconds since 1970 by the clock of this device
	Seen string `json:"seen"`           // the checksum of the view; the page sends it with its next request
	View *View  `json:"view,omitempty"` // absent if the page already has it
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
			refuseUnanswered(w, r, err)
			return
		}
		s.viewMu.Lock()
		view := s.viewer.view(f)
		s.viewMu.Unlock()
		data, _ := json.Marshal(view) // never fails for texts and numbers
		u := update{Time: f.Now.UnixMilli(), Seen: fmt.Sprintf("%08x", crc32.ChecksumIEEE(data))}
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
			refuseUnanswered(w, r, r.Context().Err())
			return
		}
	}
}

// refuseUnanswered tells an open page whether a person has closed it, which a closed port cannot.
func refuseUnanswered(w http.ResponseWriter, r *http.Request, err error) {
	if errors.Is(context.Cause(r.Context()), errClosed) {
		refuse(w, http.StatusGone, api.CodeForbidden, "The page was closed at this address.")
		return
	}
	refuse(w, http.StatusServiceUnavailable, api.CodeInternal, "The agent could not read its status: "+err.Error())
}

func refuse(w http.ResponseWriter, status int, code, message string) {
	writeJSON(w, status, api.Error{Error: api.ErrorDetail{Code: code, Message: message}})
}

func writeJSON(w http.ResponseWriter, status int, answer any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(answer) // fails only if the client has disconnected
}
