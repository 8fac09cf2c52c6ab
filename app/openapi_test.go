package app

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/edgeraft/edgeraft/app/api"
)

// administratorPaths are for administrators, monitoring and supervisors. docs/openapi.yaml has all other paths.
var administratorPaths = strings.Fields(`
	/metrics /v1/access /v1/backup /v1/events /v1/history /v1/init /v1/invitation /v1/join /v1/probe /v1/propose/room /v1/recover /v1/restore
	/v1/shutdown /v1/transfer /v1/web /v1/services/{name}
	/v1/members /v1/members/{name} /v1/members/{name}/demote /v1/members/{name}/drain /v1/members/{name}/lead
	/v1/members/{name}/promote /v1/members/{name}/rename /v1/members/{name}/stolen
	/v1/locks/{name}/answer /v1/locks/{name}/arrivals /v1/locks/{name}/call /v1/locks/{name}/data /v1/locks/{name}/move /v1/locks/{name}/pin
	/v1/locks/{name}/report /v1/locks/{name}/serve /v1/locks/{name}/unpin`)

// routesByTemplate returns the route table with the paths as OpenAPI writes them.
func routesByTemplate() map[string][]endpoint {
	routes := maps.Clone(fixedPaths)
	routes[keyPath+"{key}"] = keyCalls
	routes[servicePath+"{name}"] = serviceCalls
	for prefix, actions := range map[string]map[string][]endpoint{
		memberPath: memberCalls, lockPath: lockCalls, objectPath: objectCalls, queuePath: queueCalls,
	} {
		for action, calls := range actions {
			routes[strings.TrimSuffix(prefix+"{name}/"+action, "/")] = calls
		}
	}
	return routes
}

func loadOpenAPI(t *testing.T) *openapi3.T {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromFile("../docs/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := doc.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	return doc
}

// callShape is what both the route table and the description say about a call.
type callShape struct {
	params []string
	body   bool
	keyed  bool
}

func describedShape(op *openapi3.Operation) callShape {
	shape := callShape{body: op.RequestBody != nil, keyed: op.Parameters.GetByInAndName("header", api.HeaderKey) != nil}
	for _, p := range op.Parameters {
		if p.Value.In == "query" {
			shape.params = append(shape.params, p.Value.Name)
		}
	}
	slices.Sort(shape.params)
	return shape
}

func TestOpenAPIMatchesRoutes(t *testing.T) {
	routes := routesByTemplate()
	for _, path := range administratorPaths {
		if routes[path] == nil {
			t.Errorf("administratorPaths has %s, which is not a route", path)
		}
		delete(routes, path)
	}
	served := map[string]callShape{}
	for path, calls := range routes {
		for _, e := range calls {
			served[e.method+" "+path] = callShape{slices.Sorted(slices.Values(e.params)), e.body != nil, e.keyed}
		}
	}
	for path, item := range loadOpenAPI(t).Paths.Map() {
		for method, op := range item.Operations() {
			call := method + " " + path
			if want, ok := served[call]; !ok {
				t.Errorf("%s is described, but is not a route for programs", call)
			} else if got := describedShape(op); !reflect.DeepEqual(got, want) {
				t.Errorf("%s is described as %+v, but served as %+v", call, got, want)
			}
			delete(served, call)
		}
	}
	for call := range served {
		t.Errorf("add %s to docs/openapi.yaml or to administratorPaths", call)
	}
}

// TestOpenAPIHasRareFields covers the optional fields, which the answers of a single agent do not all have.
func TestOpenAPIHasRareFields(t *testing.T) {
	schemas := loadOpenAPI(t).Components.Schemas
	for _, value := range []any{
		api.Applied{}, api.ErrorDetail{}, api.Job{}, api.KeyValue{}, api.Lock{}, api.Object{}, api.ObjectEvent{},
		api.Operation{}, api.Queue{}, api.Writer{}, api.Writers{},
	} {
		goType := reflect.TypeOf(value)
		var want []string
		for _, field := range reflect.VisibleFields(goType) {
			if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
				want = append(want, name)
			}
		}
		slices.Sort(want)
		if got := slices.Sorted(maps.Keys(schemas[goType.Name()].Value.Properties)); !slices.Equal(got, want) {
			t.Errorf("%s is described with %v, but has %v", goType, got, want)
		}
	}
}
