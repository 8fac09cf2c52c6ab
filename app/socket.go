package app

import (
	"net/http"

	"github.com/edgeraft/edgeraft/app/access"
)

// apiSocket has the rights and the capacity of the main socket, or of a limited one.
type apiSocket struct {
	// grant is nil at the main socket.
	grant       *access.Grant
	connections *pool
	// keptAlive is the number of open connections up to which a new connection may carry several requests. More idle
	// connections would leave no place for a renewal.
	keptAlive int
	slots     [lanes]*pool
	bodies    *pool
	// relayed is the room for large bodies of relayed calls, which must not hold up changes.
	relayed *pool
	// uploads is the room for the bodies of checkpoints, which must not hold up other changes.
	uploads *pool
}

// socketKey is the key of a limited socket in the context of its requests.
type socketKey struct{}

func newMainSocket() *apiSocket {
	slots := func(limit int) *pool {
		return newPool(quota{limit, reservedSlots})
	}
	requests := slots(maxRequests)
	return &apiSocket{
		connections: newPool(quota{maxConnections, reservedConnections}),
		keptAlive:   maxRequests,
		slots:       [lanes]*pool{requestLane: requests, waiterLane: requests, renewalLane: slots(maxRequests), streamLane: slots(maxWatchers)},
		bodies:      newPool(quota{maxBodyBytes, reservedBodyBytes}),
		relayed:     newPool(quota{limit: maxRelayedBytes}),
		uploads:     newPool(quota{limit: maxUploadBytes}),
	}
}

func newLimitedSocket(grant access.Grant) *apiSocket {
	bodies := newPool(quota{limit: limitedBodyBytes})
	socket := &apiSocket{grant: &grant, bodies: bodies, relayed: bodies, uploads: newPool(quota{limit: limitedUploadBytes})}
	socket.connections = newPool(quota{limit: limitedConnections})
	for l := range lanes {
		socket.slots[l] = newPool(quota{limit: limitedSlots})
	}
	return socket
}

// socketOf returns the socket at which a request has arrived.
func (s *Server) socketOf(r *http.Request) *apiSocket {
	if limited, ok := r.Context().Value(socketKey{}).(*apiSocket); ok {
		return limited
	}
	return s.main
}

// roomFor returns the pool for a body of this length, which is -1 if it is unknown.
func (socket *apiSocket) roomFor(e endpoint, length int64) *pool {
	large := length < 0 || length > maxSmallBody
	switch {
	case e.upload:
		return socket.uploads
	case e.relayed && large:
		return socket.relayed
	}
	return socket.bodies
}

// grant returns the grant of the request's socket, or nil at the main socket.
func (req *request) grant() *access.Grant { return req.socket.grant }

func (req *request) caller() caller { return req.socket.callerOf(req.process()) }

func (socket *apiSocket) callerOf(process int32) caller {
	if socket.grant != nil {
		return caller{grant: socket.grant.Name}
	}
	return caller{process: process}
}
