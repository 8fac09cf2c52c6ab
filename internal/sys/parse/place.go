package parse

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// HostPort completes an address to host:port. A host gets the usual port, and a number is a port. Any
// other text is returned as it is, for the caller's check.
func HostPort(text, usualPort string) string {
	text = strings.TrimSpace(text)
	host := strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")
	ip, _ := netip.ParseAddr(host)
	switch {
	case text == "":
		return ""
	case strings.Trim(text, "0123456789") == "":
		return ":" + text
	case ip.Is6() && strings.HasSuffix(text, ":"+usualPort):
		return text // the last group may be a port
	case ip.IsValid() || !strings.ContainsAny(text, ":/[]"):
		return net.JoinHostPort(host, usualPort)
	}
	return text
}

// Login takes the user and the password out of a URL. They reach up to the last @, so a password needs
// no escapes. Escapes are decoded only if the whole login is valid in a URL.
func Login(text string) (rest string, login *url.Userinfo) {
	text = strings.TrimSpace(text)
	scheme, authority, _ := strings.Cut(text, "://")
	at := strings.LastIndex(authority, "@")
	if at < 0 {
		return text, nil
	}
	rest = scheme + "://" + authority[at+1:]
	typed := authority[:at]
	if u, err := url.Parse("//" + typed + "@host"); err == nil && !strings.ContainsAny(typed, "/?#") {
		return rest, u.User
	}
	user, password, _ := strings.Cut(typed, ":")
	return rest, url.UserPassword(user, password)
}

// Path expands a leading ~, which no shell does in a file or in --flag=~/x. If the working directory has
// an entry of that name, the path keeps leading to it, because it may hold data.
func Path(text, home string) (string, error) {
	first, rest, _ := strings.Cut(text, "/")
	if first != "~" {
		return text, nil
	}
	if _, err := os.Lstat(first); err == nil {
		return text, nil
	}
	if home == "" {
		return "", fmt.Errorf("it is not clear whose home directory %q means; write the whole path", text)
	}
	return filepath.Join(home, rest), nil
}

// AbsPath is Path for the user of this process, and makes the path absolute.
func AbsPath(text string) (string, error) {
	path, err := Path(text, os.Getenv("HOME"))
	if err != nil {
		return "", err
	}
	return filepath.Abs(path)
}
