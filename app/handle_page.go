package app

import (
	"context"
	"math"
	"net/http"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
)

// changePage opens the status page, or closes it.
func (s *Server) changePage(ctx context.Context, req *request) (any, error) {
	port, hasPort := req.uint("port")
	if req.invalid != nil || port > math.MaxUint16 {
		return nil, badRequest("port=%s: give a TCP port, or 0 to close the page", req.query["port"])
	}
	change := api.PageChange{Close: hasPort && port == 0, Port: int(port)}
	if prefix, given := req.query["show"]; given {
		if err := access.CheckPrefix(prefix); err != nil {
			return nil, badRequest("show: %v", err)
		}
		change.Show = prefix
	}
	return s.Node.ChangePage(ctx, change)
}

// ServeReader answers a request as a limited socket would whose grant reads only these prefixes.
func (s *Server) ServeReader(w http.ResponseWriter, r *http.Request, prefixes []string) {
	socket := newLimitedSocket(access.Grant{Name: "web", Read: prefixes})
	s.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), socketKey{}, socket)))
}
