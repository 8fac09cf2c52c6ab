// Package compose runs an unchanged Compose project as a resource of a service.
//
// `docker compose config` resolves the user's files. The accepted copy of its output differs in three
// settings of each container: it lives in the slice of the service, Docker never restarts it, and it has
// a label. Containers are stopped, not removed, so they keep their anonymous volumes.
//
// The user's files may have edits that nobody has accepted, so a start never reads them. In the accepted copy, ~, $HOME
// and $USER are those of the user who started the containers, and $PWD is the project's folder. Secrets that come from
// variables are stored in a file that only root can read. A container with settings of its own has a copy in the folder
// origins. The installed Compose reads both configurations before they are compared, so an upgrade of Compose leaves
// unchanged files accepted.
//
// Containers that a person's `up -d` has made are fenced without an interruption, and are recreated only when the
// service or its supervisor restarts. They then keep their settings, images, volumes and scale, but not their logs. If
// they were started without the lease, they stay frozen until this device has the lock. They are killed if another
// device gets it, or after ten minutes without a quorum.
//
// With Docker's containerd store, a pull or a build would remove the images that the holder runs. So these also get a
// tag in localhost/edgeraft. An image that has lost its tag is tagged again.
//
// A standby with --allow-pull asks for the digest that the holder runs, so it never gets an untried version. It repeats
// a failed pull at least every 15 minutes. It keeps an image that is newer or accepted, removes none, and does not pull
// those that only a hook or a mount uses.
//
// keytable.go has the Compose keys that are accepted. supply.go pulls images for --allow-pull, and listener.go notices a
// `docker stop` of a container that has already ended.
package compose
