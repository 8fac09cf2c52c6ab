package app

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/internal/sys/bulk"
	"github.com/edgeraft/edgeraft/raft"
)

// request is an HTTP request with its checked parts.
type request struct {
	w        http.ResponseWriter
	r        *http.Request
	control  *http.ResponseController
	socket   *apiSocket
	budget   *budget
	refusals *lastRefusal
	stopping context.Context // ends when the agent stops
	sending  sending
	name     string            // the key, lock name or member ID from the path
	query    map[string]string // the given query parameters of the endpoint
	body     []byte
	refused  bool // with a body that may be unread
	timeout  time.Duration
	key      string     // the Idempotency-Key; "" for none
	since    raft.Index // Edgeraft-Key-Since; 0 for none
	// invalid is the error of the first query parameter with an invalid value. The methods that read
	// a parameter set it. A handler returns it before it does anything else.
	invalid error
}

// limitBody sets the deadline for the body. A refused request needs the deadline too, because
// the rest of its body is read.
func (req *request) limitBody() error {
	if req.r.Body == http.NoBody {
		return nil
	}
	return req.control.SetReadDeadline(time.Now().Add(bodyTimeout))
}

// readHead reads the query and the headers.
func (req *request) readHead(e endpoint) error {
	if err := req.readQuery(e.params); err != nil {
		return err
	}
	if req.r.Method != http.MethodGet {
		if err := req.readKey(e); err != nil {
			return err
		}
	}
	req.timeout = callTimeout
	if text, ok := req.query["timeout"]; ok {
		d, err := api.ParseDuration(text)
		if err != nil || d <= 0 || d > maxCallTimeout {
			return badRequest("timeout=%s: give a duration such as 5s, of at most %v", text, maxCallTimeout)
		}
		req.timeout = d
	} else if text := req.r.Header.Get(api.HeaderTimeout); text != "" && !e.exempt {
		d, err := api.ParseDuration(text)
		if err != nil || d <= 0 {
			return badRequest("%s: %s: give a duration such as 3m", api.HeaderTimeout, text)
		}
		req.timeout = min(d, maxHeaderTimeout)
	}
	return nil
}

func (req *request) readQuery(params []string) error {
	given, err := url.ParseQuery(req.r.URL.RawQuery)
	if err != nil {
		return badRequest("the query is not URL-encoded: %v", err)
	}
	req.query = make(map[string]string, len(given))
	for name, values := range given {
		switch {
		case !slices.Contains(params, name):
			return badRequest("the query parameter %q is unknown here; known are %q", name, params)
		case len(values) > 1:
			return badRequest("the query parameter %q is given %d times", name, len(values))
		}
		req.query[name] = values[0]
	}
	return nil
}

// readBody reads the whole body before the call begins. It first waits for free bytes. The caller
// frees them with release at the end of the request.
func (req *request) readBody(limit int, room *pool) (release func(), err error) {
	size := int(min(req.r.ContentLength, int64(limit)+1))
	switch {
	case size > limit:
		return nil, bodyTooLarge(limit)
	case req.r.Body == http.NoBody:
		return func() {}, nil
	case size < 0: // a chunked body has no length
		size = limit
	}
	if release, err = req.takeRoom(room, size); err != nil {
		return nil, errors.Join(err, req.limitBody()) // the wait has used up the time for discardBody
	}
	if err = req.limitBody(); err == nil {
		err = req.receiveBody(limit)
	}
	if err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// takeRoom waits for room for a body. The wait is part of the request's timeout.
func (req *request) takeRoom(p *pool, size int) (release func(), err error) {
	if room := p.tryTake(req.caller(), size); room != nil { // the usual case needs no timer
		return room.free, nil
	}
	ctx, cancel := req.context()
	defer cancel()
	began := time.Now()
	room, err := p.take(ctx, req.caller(), size)
	if err != nil {
		return nil, tooMany("the requests in flight take all of the %d bytes that they may; surely not applied; try again, more slowly", p.limit)
	}
	req.timeout -= time.Since(began)
	return room.free, nil
}

func (req *request) receiveBody(limit int) error {
	body := new(bytes.Buffer)
	if n := req.r.ContentLength; n > 0 {
		body = bytes.NewBuffer(bulk.Get(int(n) + bytes.MinRead)[:0])
	}
	_, err := body.ReadFrom(http.MaxBytesReader(req.w, req.r.Body, int64(limit)))
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		return bodyTooLarge(limit)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return badRequest("the body did not arrive within %v", bodyTimeout)
	case err != nil:
		return badRequest("the body broke off: %v", err)
	}
	req.body = body.Bytes()
	return nil // net/http removes the deadline at the end of the body
}

func bodyTooLarge(limit int) error {
	if limit == 0 {
		return badRequest("this call takes no body")
	}
	return fail(http.StatusRequestEntityTooLarge, api.CodeTooLarge, "the body may have %d bytes", limit)
}

// refuse answers a request whose body may be unread. The connection is then closed, because it
// cannot carry another request.
func (req *request) refuse(err error) error {
	if req.r.Body != http.NoBody {
		req.w.Header().Set("Connection", "close")
		req.refused = true
	}
	return err
}

// discardBody lets a refused caller go on sending, until the deadline for the body. Many clients
// would report the broken pipe, and not the answer.
func (req *request) discardBody() {
	if req.refused && req.control.Flush() == nil {
		_, _ = io.Copy(io.Discard, req.r.Body) // the answer is out
	}
}

// context ends after the timeout of the call, or when the caller disconnects.
func (req *request) context() (context.Context, context.CancelFunc) {
	return context.WithTimeout(req.r.Context(), req.timeout)
}

// setHeader does nothing for a change that the agent makes after its caller has had the answer.
func (req *request) setHeader(name, value string) {
	if req.w != nil {
		req.w.Header().Set(name, value)
	}
}

func (req *request) refuseValue(err error) {
	if req.invalid == nil {
		req.invalid = err
	}
}

// uint reads a whole number. given is false if the parameter is missing or invalid.
func (req *request) uint(name string) (n uint64, given bool) {
	text, given := req.query[name]
	if !given {
		return 0, false
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		req.refuseValue(badRequest("%s=%s: give a whole number", name, text))
	}
	return n, err == nil
}

// flag reads true or false. A missing parameter is false.
func (req *request) flag(name string) bool {
	text := req.query[name]
	if text != "" && text != "true" && text != "false" {
		req.refuseValue(badRequest("%s=%s: give true or false", name, text))
	}
	return text == "true"
}

// milliseconds reads a duration. The parameter is required if standard is empty.
func (req *request) milliseconds(name, standard string) raft.Time {
	text, given := req.query[name]
	if !given {
		text = standard
	}
	d, err := api.ParseDuration(text)
	if err != nil || d < 0 {
		req.refuseValue(badRequest("%s=%s: give a duration such as 10s or 24h", name, text))
	}
	return raft.Time(d / time.Millisecond)
}

// text reads a parameter that is compared with keys, which are UTF-8.
func (req *request) text(name string) string {
	s := req.query[name]
	if !utf8.ValidString(s) {
		req.refuseValue(badRequest("%s is not UTF-8; keys are", name))
	}
	return s
}

// ttlOf reads the life of a new key.
func ttlOf(text string) (kv.TTL, error) {
	d, err := api.ParseDuration(text)
	if err != nil {
		return 0, badRequest("ttl=%s: %v", text, err)
	}
	return kv.TTLOf(d)
}
