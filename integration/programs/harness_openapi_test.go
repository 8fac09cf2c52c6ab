package programs

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/legacy"

	"github.com/edgeraft/edgeraft/integration/harness"
)

// openAPIChecker calls an agent, and validates requests and answers against docs/openapi.yaml.
type openAPIChecker struct {
	t         *testing.T
	agent     *harness.Agent
	doc       *openapi3.T
	router    routers.Router
	succeeded map[*openapi3.Operation]bool
	header    http.Header // of the next requests
}

func newOpenAPIChecker(t *testing.T, a *harness.Agent) *openAPIChecker {
	doc, err := openapi3.NewLoader().LoadFromFile("../../docs/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	// The file leaves its schemas open, so that generated clients accept the fields of later releases.
	for _, schema := range doc.Components.Schemas {
		if extra := &schema.Value.AdditionalProperties; extra.Has == nil {
			extra.Has = new(bool)
		}
	}
	router, err := legacy.NewRouter(doc)
	if err != nil {
		t.Fatal(err)
	}
	return &openAPIChecker{t: t, agent: a, doc: doc, router: router, succeeded: map[*openapi3.Operation]bool{}}
}

func (c *openAPIChecker) check(call string, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%s: %v", call, err)
	}
}

// open returns an answer with the schema of its body.
func (c *openAPIChecker) open(call, body string, status int) (*http.Response, *openapi3.Schema) {
	c.t.Helper()
	answer := openSocket(c.agent, call, body, c.header)
	c.t.Cleanup(func() { answer.Body.Close() })
	if answer.StatusCode != status {
		text, _ := io.ReadAll(answer.Body)
		c.t.Fatalf("%s: status %d, want %d: %s", call, answer.StatusCode, status, text)
	}
	req := answer.Request.Clone(c.t.Context())
	route, params, err := c.router.FindRoute(req)
	c.check(call, err)
	input := &openapi3filter.RequestValidationInput{Request: req, Route: route, PathParams: params}
	described := route.Operation.Responses.Default()
	if status == http.StatusOK {
		c.succeeded[route.Operation] = true
		described = route.Operation.Responses.Status(status)
		if route.Operation.RequestBody != nil {
			req.Body = io.NopCloser(strings.NewReader(body))
			for contentType := range route.Operation.RequestBody.Value.Content {
				req.Header.Set("Content-Type", contentType)
			}
		}
		c.check(call, openapi3filter.ValidateRequest(c.t.Context(), input))
	}
	c.check(call, openapi3filter.ValidateResponse(c.t.Context(), &openapi3filter.ResponseValidationInput{
		RequestValidationInput: input, Status: status, Header: answer.Header, Options: &openapi3filter.Options{ExcludeResponseBody: true},
	}))
	content := described.Value.Content.Get(answer.Header.Get("Content-Type"))
	if content == nil {
		c.t.Fatalf("%s: the content type %q is not described", call, answer.Header.Get("Content-Type"))
	}
	return answer, content.Schema.Value
}

func (c *openAPIChecker) decode(call string, from *json.Decoder, schema *openapi3.Schema) (value map[string]any) {
	c.t.Helper()
	c.check(call, from.Decode(&value))
	c.check(call, schema.VisitJSON(value))
	return value
}

// ok returns the answer of a call that has to succeed, or nil if that is not JSON.
func (c *openAPIChecker) ok(call, body string) map[string]any {
	c.t.Helper()
	answer, schema := c.open(call, body, http.StatusOK)
	if schema.Type.Is("string") {
		return nil
	}
	return c.decode(call, json.NewDecoder(answer.Body), schema)
}

func (c *openAPIChecker) fails(call, body string, status int, code string) {
	c.t.Helper()
	answer, schema := c.open(call, body, status)
	if got := c.decode(call, json.NewDecoder(answer.Body), schema)["error"].(map[string]any); got["code"] != code {
		c.t.Errorf("%s: %v, want %s", call, got, code)
	}
	if !regexp.MustCompile(fmt.Sprintf("%d: .*`%s`", status, code)).MatchString(*c.doc.Components.Responses["Error"].Value.Description) {
		c.t.Errorf("%s: %d %s is not described", call, status, code)
	}
}

// stream returns a function that validates lines until these kinds have come in this order. The last line is of
// the kind "error".
func (c *openAPIChecker) stream(call string) func(kinds ...string) {
	c.t.Helper()
	answer, schema := c.open(call, "", http.StatusOK)
	lines := json.NewDecoder(answer.Body)
	return func(kinds ...string) {
		c.t.Helper()
		for len(kinds) > 0 {
			line := c.decode(call+", before "+kinds[0], lines, schema)
			if line["kind"] == kinds[0] || (kinds[0] == "error" && line["error"] != nil) {
				kinds = kinds[1:]
			}
		}
	}
}
