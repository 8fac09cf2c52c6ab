package seal

// Refusal is a reason for which Receive refuses a packet. The caller drops and counts the packet, and
// sends the replies if there are any.
type Refusal struct {
	// Name is a short name for counters.
	Name string
	// Stranger means that the sender does not belong to the cluster, or no longer does.
	Stranger bool
	text     string
}

func (r *Refusal) Error() string { return r.text }

// The reasons for which Receive refuses a packet.
var (
	// ErrTooShort: no sealed packet is that short. It belongs to another program.
	ErrTooShort = &Refusal{"too_short", true, "too short for a packet of edgeraft"}
	// ErrVersion: the packet belongs to another version of edgeraft, or to another program.
	ErrVersion = &Refusal{"version", true, "not a packet of this version of edgeraft"}
	// ErrInvitation: the sender is no member and has another invitation.
	ErrInvitation = &Refusal{"invitation", true, "the device is no member and has another invitation"}
	// ErrAuth: the packet is forged, damaged, or belongs to a cluster with another name.
	ErrAuth = &Refusal{"auth", true, "authentication failed: forged, damaged, or of another cluster name"}
	// ErrBlocked: the sender was reported as stolen.
	ErrBlocked = &Refusal{"blocked", false, "the device was removed as stolen"}
	// ErrOwn: this device sent the packet itself.
	ErrOwn = &Refusal{"own", false, "our own packet"}
	// ErrTwin: another running device has the key pair of this one.
	ErrTwin = &Refusal{"twin", false, "another device has the identity of this one"}
	// ErrNotForUs: the packet is sealed for another device.
	ErrNotForUs = &Refusal{"not_for_us", false, "sealed for another device"}
	// ErrNoSession: the session of the packet has ended, or belonged to an earlier run.
	ErrNoSession = &Refusal{"no_session", false, "the session is not known"}
	// ErrReplay: the packet was accepted before, or is older than the replay window.
	ErrReplay = &Refusal{"replay", false, "repeated or much delayed"}
	// ErrOldBoot: the sender runs on an old copy of its storage, or the packet is an old
	// recording.
	ErrOldBoot = &Refusal{"old_boot", true, "from before the sender's last restart, or its database is an old copy"}
)
