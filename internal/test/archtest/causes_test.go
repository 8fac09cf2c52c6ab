package archtest

import (
	"go/ast"
	"go/types"
	"slices"
	"testing"
)

// Two warnings without a cause on one device would be one finding.
func TestEachWarningHasACause(t *testing.T) {
	sources, err := load()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range sources {
		if s.test || within(s.dir, "internal/test") {
			continue
		}
		for n := range ast.Preorder(s.file) {
			for _, warning := range warningsIn(n) {
				if setsField(warning, "Text") && !setsField(warning, "Cause") {
					t.Error(s.at(warning, "this warning needs a Cause; see app/api/causes.go"))
				}
			}
		}
	}
}

func warningsIn(n ast.Node) []ast.Expr {
	literal, ok := n.(*ast.CompositeLit)
	if !ok || literal.Type == nil {
		return nil
	}
	switch types.ExprString(literal.Type) {
	case "api.ServiceWarning":
		return []ast.Expr{literal}
	case "[]api.ServiceWarning":
		return literal.Elts
	}
	return nil
}

func setsField(e ast.Expr, name string) bool {
	literal, ok := e.(*ast.CompositeLit)
	return ok && slices.ContainsFunc(literal.Elts, func(field ast.Expr) bool {
		pair, ok := field.(*ast.KeyValueExpr)
		return ok && types.ExprString(pair.Key) == name
	})
}
