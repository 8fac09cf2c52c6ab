package api

// InvitationRequest is the body of POST /v1/invitation.
type InvitationRequest struct {
	// OpenMS is for how long new devices may join from now on, even if that shortens the time. 0 leaves it as it is.
	OpenMS int64 `json:"open_ms,omitempty"`
	// Use is an invitation that replaces the one of a device without a leader. It may be empty.
	Use string `json:"use,omitempty"`
	// Replace gives the cluster a new invitation. The old one admits no device any more.
	Replace bool `json:"replace,omitempty"`
}

// Invitation is the answer to POST /v1/invitation.
type Invitation struct {
	Key string `json:"key,omitempty"` // the secret for new devices
	// OpenMS is for how long new devices may join without approval.
	OpenMS int64 `json:"open_ms"`
}
