package api

// PageChange is the request of POST /v1/web. Its zero value opens the page, and leaves an open one as it is.
type PageChange struct {
	Close bool   // ends all links, and forgets the shown prefixes; the other fields are ignored
	Port  int    // TCP port; 0: the one that the page has had last
	Show  string // a further prefix of keys that the page shows, or ""
}

// Page is the answer to POST /v1/web: the addresses of the status page.
type Page struct {
	Port  int      `json:"port"` // TCP port; 0: the page is closed
	Token string   `json:"token,omitempty"`
	Links []string `json:"links"`
	Shown []string `json:"shown,omitempty"` // the prefixes of the keys that the token reads
	// Unconfirmed has the names of the members that have not confirmed the change.
	Unconfirmed []string `json:"unconfirmed,omitempty"`
	// Alone is the reason why the cluster has not confirmed this answer, or "".
	Alone string `json:"alone,omitempty"`
}
