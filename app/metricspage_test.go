package app

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/generated"
)

var (
	// familyStart matches the name, help and type of a metric, and the labels of its first sample if it has one.
	familyStart = regexp.MustCompile(`(?m)^# HELP (\w+) (.+)\n# TYPE \w+ (\w+)\n(\w+(\{.*\})? )?`)
	labelName   = regexp.MustCompile(`(\w+)="`)
)

// TestGeneratedMetrics lists what a scraper gets of a status that has one of everything.
func TestGeneratedMetrics(t *testing.T) {
	var status api.Status
	fill(reflect.ValueOf(&status).Elem())
	service := &status.Services[0]
	service.Standbys = append(service.Standbys, api.Standby{Data: &api.DataProgress{State: api.DataFollowing}})

	var page strings.Builder
	page.WriteString("\n| metric | type | labels | meaning |\n| --- | --- | --- | --- |\n")
	for _, family := range familyStart.FindAllStringSubmatch(string(exposition(status)), -1) {
		name, help, kind, sample, labels := family[1], family[2], family[3], family[4], family[5]
		if sample == "" {
			t.Errorf("%s has no sample that shows its labels; add what it needs to the status of this test", name)
		}
		var names []string
		for _, label := range labelName.FindAllStringSubmatch(labels, -1) {
			names = append(names, "`"+label[1]+"`")
		}
		fmt.Fprintf(&page, "| `%s` | %s | %s | %s |\n", name, kind, strings.Join(names, ", "), help)
	}
	generated.RestOfPage(t, "../docs/reference/metrics.md", page.String())
}

// fill gives each pointer, slice and map in v one element, and each string a text.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("x")
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("x"), reflect.Zero(v.Type().Elem()))
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	}
}
