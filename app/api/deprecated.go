package api

// Warning is a finding that needs attention, in the form of Status.Warnings.
//
// Deprecated: Use Finding.
type Warning struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Next    string `json:"next,omitempty"` // the command to type next
}

// Keys names the cluster keys of a device by IDs that do not reveal them.
//
// Deprecated: Each device has its own key pair. The only shared secret is the Invitation.
type Keys struct {
	Preferred string       `json:"preferred"`
	Older     []string     `json:"older,omitempty"`   // also accepted during a rotation
	Waiting   []MemberKeys `json:"waiting,omitempty"` // members that lack the preferred key
	Ahead     []MemberKeys `json:"ahead,omitempty"`   // members with a key that this device lacks
}

// MemberKeys lists the cluster keys of a member.
//
// Deprecated: See Keys.
type MemberKeys struct {
	ID   string   `json:"id"`
	Name string   `json:"name"`
	Has  []string `json:"has,omitempty"`
}

// KeyChange is the body of POST /v1/keys.
//
// Deprecated: Use InvitationRequest.
type KeyChange struct {
	Action string `json:"action"`
	Key    string `json:"key,omitempty"`   // for KeyAdd and KeyReplace
	Force  bool   `json:"force,omitempty"` // for KeyDropOld
}

// The actions of a KeyChange.
//
// Deprecated: Use InvitationRequest.
const (
	KeyRotate  = "rotate"
	KeyAdd     = "add"
	KeyDropOld = "drop_old"
	KeyReplace = "replace"
)

// KeyChanged is the answer to POST /v1/keys.
//
// Deprecated: Use Invitation.
type KeyChanged struct {
	Key  string `json:"key,omitempty"` // the new secret, after KeyRotate
	Keys Keys   `json:"keys"`
}

// The values of Forecast.Basis.
//
// Deprecated: A forecast is always based on Written.Ever.
const (
	BasisEver       = "ever"
	BasisSinceStart = "since_start"
)
