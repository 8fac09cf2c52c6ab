// Package access says what one program may do at its limited socket. It only decides, and other code enforces a Grant:
//
//	app/route.go               the right that each route needs
//	app/rights*.go             checks a call, filters its answer, and keeps sessions apart
//	app/limited.go             the limits of one socket
//	internal/grants            the files of grants, and the folders of their sockets
//	internal/agent/access.go   the task that opens and closes the sockets
//
// docs/programs/access.md describes the commands that store a grant.
package access
