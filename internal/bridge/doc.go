// Package bridge shows the cluster to MQTT clients, and takes changes from them. Bridge has the keys and
// the commands, and HomeAssistant the devices and services. Both run on the leader, each over one
// mqttcomms.SharedClient. docs/programs/bridge.md has the topics, and docs/reference/program-rules.md
// the guarantees.
//
// The Bridge is a client of the agent's socket, so it has the limits, the errors and the consistency of
// any other program. It stores nothing. Each connection begins with what the broker has retained, and
// publishes the difference to the keys. So a takeover, a restore and a broker that has lost or restored
// its messages are all one case.
//
// # How the bridge corrects the broker
//
// When it connects, the Bridge reads the retained values, and compares them with the keys. MQTT does not
// mark the last retained message, so a pause of 0.2 s (listingSilence) stands for the end of the listing.
// The Bridge then publishes the missing keys. If the topic of a deleted key arrives later, the Bridge
// clears it then, even if it has already said "online".
//
// If the broker sends no retained message to a subscription with a wildcard for 6 s, the Bridge stays
// offline, says so, and connects again. It tests its rights every 20 s with empty retained requests, which
// change no key. A leader that cannot log in hands the leadership on, at most once a minute.
//
// A new leader waits 1 s for the retained position of the commands. Without it, the next command has
// "previous" 0.
//
// The Bridge reads kv/ at QoS 0, and a busy broker may drop such messages. So it reads all topics again
// every 15 minutes (listingPause), and corrects wrong values. That does not show a topic that was cleared
// or has expired, whose value returns with the key's next change or with the next connection.
package bridge
