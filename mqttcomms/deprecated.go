package mqttcomms

// Bounds on the size of an MQTT packet, in bytes.
//
// Deprecated: The link negotiates the size with the broker. See Status.MaxPacket.
const (
	MinPacket     = minPacket
	DefaultPacket = maxPacket
	MaxPacket     = 256 << 10
)
