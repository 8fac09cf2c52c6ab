package app

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/generated"
)

// TestGeneratedStatus lists the fields of api.Status with their descriptions from docs/openapi.yaml. It fails if the
// two have different fields.
func TestGeneratedStatus(t *testing.T) {
	schemas := loadOpenAPI(t).Components.Schemas
	var page strings.Builder
	for _, object := range objectsOf(nil, reflect.TypeFor[api.Status](), "") {
		name := object.goType.Name()
		if schemas[name] == nil {
			t.Fatalf("add the schema %s to docs/openapi.yaml", name)
		}
		fmt.Fprintf(&page, "\n## %s\n\n", name)
		if object.paths[0] != "" {
			fmt.Fprintf(&page, "In `%s`.\n\n", strings.Join(object.paths, "` and `"))
		}
		page.WriteString(fieldTable(t, object.goType, schemas[name].Value.Properties))
	}
	generated.RestOfPage(t, "../docs/reference/status.md", page.String())
}

// statusObject is a kind of JSON object, with the paths at which the status has it.
type statusObject struct {
	goType reflect.Type
	paths  []string
}

// objectsOf appends the objects of a type at a path, each before those within it.
func objectsOf(all []statusObject, goType reflect.Type, path string) []statusObject {
	switch goType.Kind() {
	case reflect.Pointer:
		return objectsOf(all, goType.Elem(), path)
	case reflect.Slice:
		return objectsOf(all, goType.Elem(), path+"[]")
	case reflect.Struct:
		if i := slices.IndexFunc(all, func(o statusObject) bool { return o.goType == goType }); i >= 0 {
			all[i].paths = append(all[i].paths, path)
			return all
		}
		all = append(all, statusObject{goType, []string{path}})
		for _, field := range reflect.VisibleFields(goType) {
			all = objectsOf(all, field.Type, strings.TrimPrefix(path+"."+jsonName(field), "."))
		}
	}
	return all
}

func jsonName(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return name
}

func fieldTable(t *testing.T, goType reflect.Type, properties openapi3.Schemas) string {
	t.Helper()
	fields := reflect.VisibleFields(goType)
	if len(properties) > len(fields) {
		t.Errorf("docs/openapi.yaml describes more fields than %s has", goType)
	}
	table := "| field | type | meaning |\n| --- | --- | --- |\n"
	for _, field := range fields {
		name := jsonName(field)
		property := properties[name]
		if property == nil || property.Value.Description == "" {
			t.Errorf("describe the field %s of %s in docs/openapi.yaml", name, goType)
			continue
		}
		meaning := strings.ReplaceAll(property.Value.Description, "](", "](../") // its links begin at docs
		table += fmt.Sprintf("| `%s` | %s | %s |\n", name, typeInWords(property), meaning)
	}
	return table
}

func typeInWords(schema *openapi3.SchemaRef) string {
	if name, ok := strings.CutPrefix(schema.Ref, "#/components/schemas/"); ok {
		return fmt.Sprintf("[%s](#%s)", name, strings.ToLower(name))
	}
	if items := schema.Value.Items; items != nil {
		return "list of " + typeInWords(items)
	}
	if values := schema.Value.AdditionalProperties.Schema; values != nil {
		return "map of " + typeInWords(values)
	}
	return schema.Value.Type.Slice()[0]
}
