package app

import "strings"

// maxHeadParts limits the fields of a request's header, and the parameters of its query. Their bytes say little
// about the cost: a field of 5 bytes takes 100 when it is parsed.
const maxHeadParts = 100

// maxParsedFields is where net/http stops parsing a header, and answers 431. Up to there, checkHead can name the limit.
const maxParsedFields = 3 * maxHeadParts

// checkHead refuses a header with too many fields, and a query before it is parsed.
func (req *request) checkHead() error {
	if len(req.r.Header) >= maxHeadParts { // net/http has taken Host out
		req.r.Header = nil // the refusal may wait for the rest of the body
		return badRequest("the header may have %d fields", maxHeadParts)
	}
	if strings.Count(req.r.URL.RawQuery, "&") >= maxHeadParts {
		return badRequest("the query may have %d parameters", maxHeadParts)
	}
	return nil
}
