package failover

// TopicLogs is the relayed call for the log of a service. Its request is the number of lines.
const TopicLogs = "logs"

// TopicTestPassed is the relayed call that tells a supervisor that `service test` has passed on its device.
const TopicTestPassed = "test-passed"

// TopicForcePin is the relayed call that runs a service without a quorum on the calling device. Unless its request
// is ForcePinConfirmed, it only tells whether that is possible.
const (
	TopicForcePin     = "force-pin"
	ForcePinConfirmed = "the others are off"
)
