// Package mqttcomms carries packets between devices through an MQTT 5 broker (OASIS MQTT
// Version 5.0), for devices that cannot reach each other directly. It is a link for package
// comms, which encrypts the packets. The broker can see which devices talk to each other. It can
// lose, repeat, delay and reorder packets.
//
// Packets are published at QoS 0, are not retained, and expire after about an election
// timeout, so the broker never delivers an old heartbeat. QoS 1 would only repeat packets
// that Raft has already replaced with newer ones.
//
// # Topics
//
//	edgeraft/CLUSTER/n/ID   packets to the device ID; that device subscribes
//	edgeraft/CLUSTER/all    packets to all devices; all subscribe
//	edgeraft/CLUSTER/p/ID   presence of the device ID, retained; all subscribe
//
// # Presence
//
// Each connected device has a retained message at its presence topic. A device that stops
// clears it. If the connection is lost, the broker replaces it with the device's will. Presence is only a hint, like mDNS discovery:
// any client that may publish to the topic can forge it, so no decision depends on it.
//
// Devices with one identity have one client ID, so they are never connected at once. They find each other by an
// authenticated note at the end of the presence message.
//
// # The broker
//
// The device tries its brokers in the configured order, with a growing random backoff.
// Brokers may be independent of each other, so devices at different brokers do not meet.
// Two rules bring all devices to the same broker:
//
//   - A device that receives nothing from its peers for some time goes to the next broker.
//   - A device at a later broker retries the earlier ones, at growing intervals.
//
// Status reports faults of the connection, and the topics that the broker refuses. A broker
// silently drops a forbidden publication at QoS 0. So after it has connected, a device publishes once
// to each kind of topic at QoS 1.
//
// # Messages for other programs
//
// A SharedClient is a connection that the devices of a cluster hand over to each other. It also
// works where devices do not communicate by MQTT. RetainedSet uses one to publish the state of the
// cluster for programs such as Home Assistant.
//
// # Cost
//
// An idle connection sends keep-alives only. While packets arrive and leave, it sends none.
package mqttcomms
