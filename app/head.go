package app

import "strings"

// maxHeadParts limits the fields of a request's header, and the parameters of its query. A limit in bytes is not
// enough, because a field of 5 bytes takes 100 bytes once it is parsed.
const maxHeadParts = 100

// maxParsedFields is the number of fields at which net/http stops parsing a header, and answers 431. It is above
// maxHeadParts, so that checkHead can usually give an answer that names the limit.
const maxParsedFields = 3 * maxHeadParts

// checkHead refuses a request with too many header fields or query parameters. It runs before the query is parsed.
func (req *request) checkHead() error {
	// net/http has removed the field Host, which counts too.
	if len(req.r.Header) >= maxHeadParts {
		// The fields are freed now, because the refusal may wait for the rest of the body.
		req.r.Header = nil
		return badRequest("the header may have %d fields", maxHeadParts)
	}
	if strings.Count(req.r.URL.RawQuery, "&") >= maxHeadParts {
		return badRequest("the query may have %d parameters", maxHeadParts)
	}
	return nil
}
