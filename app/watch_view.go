package app

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
)

// A view names the keys that a watch at a limited socket shows. A caller that has mirrored the keys of one view cannot
// resume in another view: it would lack keys, or keep keys that are gone. So a watch that begins with the present keys
// appends its view to the cluster's ID, which clients give back when they resume. The agent stores nothing.

// viewOf returns the view of a watch, or "" at the main socket.
func viewOf(grant *access.Grant, prefix string) string {
	if grant == nil {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", access.Below(grant.Read, prefix)))
	return fmt.Sprintf("%x", sum[:6])
}

// withView appends a view to the ID of a cluster, and cutView separates the two again.
func withView(cluster, view string) string {
	if cluster == "" || view == "" {
		return cluster
	}
	return cluster + api.ViewSeparator + view
}

func cutView(named string) (cluster, view string) {
	cluster, view, _ = strings.Cut(named, api.ViewSeparator)
	return cluster, view
}
