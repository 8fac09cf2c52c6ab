// Package bridge shows the cluster to MQTT clients, and takes changes from them. Bridge has the keys and
// the commands, and HomeAssistant the devices and services. Both run on the leader, each over one
// mqttcomms.SharedClient. docs/programs/bridge.md has the topics and the guarantees.
//
// The Bridge is a client of the agent's socket, so it has the limits, the errors and the consistency of
// any other program. It stores nothing. Each connection begins with what the broker has retained, and
// publishes the difference to the keys. So a takeover, a restore and a broker that has lost or restored
// its messages are all one case.
package bridge
