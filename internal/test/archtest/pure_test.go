package archtest

import (
	"go/ast"
	"go/types"
	"path"
	"regexp"
	"slices"
)

const reconcileDir = "internal/failover/reconcile"

// pureCall matches the functions of the standard library that read no file, clock or random number.
var pureCall = regexp.MustCompile(`^(bytes|cmp|crc32|errors|json|maps|path|reflect|slices|strings)\.|^fmt\.(Append|Errorf|Sprint)|^time\.Duration$`)

// checkPure returns the rule for a pure package that names the types of packages with I/O, so that its imports prove
// nothing. Of other packages, it may call only the functions of pureCall and the allowed ones.
func checkPure(dir string, allowed ...string) func([]source) []string {
	return func(sources []source) (out []string) {
		inspectPackage(sources, dir, func(s source, n ast.Node) {
			switch n := n.(type) {
			case *ast.GoStmt:
				out = append(out, s.at(n, "package %s is pure, and may not start a goroutine", dir))
			case *ast.CallExpr:
				name := types.ExprString(n.Fun)
				if s.isImported(n.Fun) && !pureCall.MatchString(name) && !slices.Contains(allowed, name) {
					out = append(out, s.at(n, "package %s is pure, and may not call %s", dir, name))
				}
			}
		})
		return out
	}
}

// majorVersion is the end of an import path that is no part of the package's name.
var majorVersion = regexp.MustCompile(`/v\d+$`)

// isImported reports whether an expression is a name of another package, such as os.Open.
func (s source) isImported(e ast.Expr) bool {
	selector, ok := e.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	for _, i := range s.imports() {
		name := path.Base(majorVersion.ReplaceAllString(i.path, ""))
		if i.spec.Name != nil {
			name = i.spec.Name.Name
		}
		if name == types.ExprString(selector.X) {
			return true
		}
	}
	return false
}
