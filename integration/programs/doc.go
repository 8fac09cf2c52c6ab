// Package programs tests what programs use at the socket of real agents: keys, watches, objects, queues, grants, the
// Python module, and the bridge to MQTT.
//
// The files harness_*_test.go have the equipment that only these tests need, and package harness has the rest.
package programs
