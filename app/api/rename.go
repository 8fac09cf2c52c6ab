package api

// RenameRequest is the body of POST /v1/members/ID/rename.
type RenameRequest struct {
	Name string `json:"name"`
}
