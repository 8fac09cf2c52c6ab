package api

// Access is the answer to GET and POST /v1/access: the state of this device's limited sockets.
type Access struct {
	Folder   string            `json:"folder"`             // in which the agent looks for grants
	Open     []string          `json:"open"`               // the grants whose sockets answer, sorted
	Problems map[string]string `json:"problems,omitempty"` // why a grant is not in force, by its name; "" stands for all
}

// ViewSeparator follows the cluster's ID in a watch of the present keys at a limited socket. The text after it
// changes with the keys that the grant lets the watch see.
const ViewSeparator = "."
