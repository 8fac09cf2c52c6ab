package api

// Bridge is the state of the bridge to MQTT clients on this device. The counters begin at the start of
// the agent.
type Bridge struct {
	State    string `json:"state"`
	Broker   string `json:"broker"`
	Keys     uint64 `json:"keys"`     // the keys at the broker, while online
	Requests uint64 `json:"requests"` // received, with the refused ones
	Delayed  uint64 `json:"delayed"`  // the requests that had to wait because of the rate
	// Refused counts the requests that got an error, by the code of their error.
	Refused map[string]uint64 `json:"refused"`
	// Unpublished counts the values, commands and responses that the broker did not take.
	Unpublished uint64 `json:"unpublished"`
	// Error is the last failure at the broker, while offline.
	Error string `json:"error,omitempty"`
}

// The states of a bridge.
const (
	BridgeStandby = "standby" // only the leader bridges
	BridgeOffline = "offline" // this device leads, and the topics may differ from the keys
	BridgeOnline  = "online"
)

// BridgeCommand is a message at the topic commands.
type BridgeCommand struct {
	Index uint64 `json:"index"`
	// Previous is the index of the command before. It is 0 if the bridge does not know that one.
	Previous uint64 `json:"previous"`
	Bytes
}
