// Package app serves the Unix socket of the agent: HTTP/1.1 with JSON. Local programs use the
// socket to propose commands, to read and change the key/value state, and to watch committed
// changes.
//
// # The path of a request
//
// accept.go admits a connection. Server.answer in server.go finds the endpoint (route.go), takes a slot (slots.go),
// reads the request (request.go), calls the handler, and sends its answer (send.go) or its error (errors.go).
// A handler is a method of Server, queueAPI or objectAPI. All three reach the cluster through the gateway
// (gateway.go) and the [Node].
//
// # Where things are
//
//	keys       handle_kv.go, handle_txn.go, handle_presence.go; fenced writes: fence.go
//	commands   handle_propose.go, handle_batch.go; repeated calls: idempotency.go
//	watches    watch*.go, beginning with watch_keys.go; history.go, events.go; when a stream is current: leaderwatch.go
//	locks      handle_locks.go; once: handle_once.go, jobclock.go
//	services   services.go, handle_services.go, handle_data.go
//	queues     queue_*.go, beginning with queue_api.go; the rules: package queue
//	objects    object_*.go, beginning with object_api.go; the rules: package object
//	cluster    handle_cluster.go, handle_status.go, handle_backup.go, metrics.go
//	limits     the sizes: limits.go, socket.go; who waits: pool.go; the memory of answers: budget.go;
//	           each program's share of the cluster: shares.go
//	rights     rights*.go; limited sockets: limited.go; the rules: package access
package app
