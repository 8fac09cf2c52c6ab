package config

import (
	"strconv"
	"strings"
	"unicode"

	"github.com/edgeraft/edgeraft/internal/sys/parse"
)

// usualPort is the UDP port of an address without one.
const usualPort = "7521"

// plainForm returns the text of a setting in the form that its field holds: a path without ~, a size
// in bytes, an address with its port.
func plainForm(key, text, home string) (string, error) {
	switch {
	case key == "data_dir" || key == "socket" || key == "on_alarm" || strings.HasSuffix(key, "_file"):
		return parse.Path(text, home)
	case strings.HasSuffix(key, "_bytes") && strings.ContainsFunc(text, unicode.IsLetter):
		size, err := parse.Size(text)
		return strconv.FormatInt(size, 10), err
	case key == "peers" || key == "udp.listen":
		addresses := strings.Split(text, ",")
		for i, address := range addresses {
			addresses[i] = parse.HostPort(address, usualPort)
		}
		return strings.Join(addresses, ","), nil
	}
	return text, nil
}

// homeFor returns the directory that ~ stands for in a setting from origin. A file in /etc has none,
// because the agent and its commands read it as different users.
func (l *loader) homeFor(origin string) string {
	if strings.HasPrefix(origin, "/etc/") {
		return ""
	}
	return l.home
}
