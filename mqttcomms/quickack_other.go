//go:build !linux

package mqttcomms

import (
	"io"
	"net"
)

func quickAcks(c net.Conn) io.Reader { return c }
