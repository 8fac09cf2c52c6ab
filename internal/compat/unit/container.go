package unit

import (
	"errors"
	"regexp"
	"slices"
)

var (
	// docker matches commands that make a daemon start containers outside of the service.
	docker = regexp.MustCompile(`(^|[/ "'])(docker|docker-compose|nerdctl|podman-compose) `)
	podman = regexp.MustCompile(`(^|[/ "'])podman `)
	// inCgroup matches the flags with which Podman starts a container in the control group of the
	// service. The watchdog can only end processes in this group.
	inCgroup = regexp.MustCompile(` --cgroups[= ](split|disabled) `)
)

// checkContainer refuses a command if its container would outlive the service.
func checkContainer(c command) error {
	line := c.String() + " "
	switch {
	case docker.MatchString(line):
		return errors.New("a container of Docker goes on when its service ends; run edgeraft lock in the container, as docs/locks.md shows")
	case podman.MatchString(line) && !inCgroup.MatchString(line):
		return errors.New("its container would go on when its service ends; add --cgroups=split to podman run")
	}
	return nil
}

// isDetached reports whether a command of Podman starts its container in the background.
func isDetached(c command) bool {
	return podman.MatchString(c.String()) && (slices.Contains(c.words, "-d") || slices.Contains(c.words, "--detach"))
}
