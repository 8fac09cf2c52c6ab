// Package compose runs an unchanged Compose project as a resource of a service.
//
// `docker compose config` resolves the user's files. The accepted copy of its output differs in three
// settings of each container: it lives in the slice of the service, Docker never restarts it, and it has
// a label. Containers are stopped, not removed, so they keep their anonymous volumes.
//
// keytable.go has the Compose keys that are accepted. supply.go pulls images for --allow-pull, and listener.go notices a
// `docker stop` of a container that has already ended.
package compose
