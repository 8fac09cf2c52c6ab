package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
)

const (
	originDir = "internal/failover/data/replica/origin"
	storeDir  = "internal/failover/data/replica/store"
)

var (
	stateField = regexp.MustCompile(`^[*(]*[\w.]+\.state\.`)
	// lentField matches the fields that belong to the packages saved and undochain.
	lentField = regexp.MustCompile(`\.state\.(Ledger|Marks)$`)
)

// checkStateWrites checks that package store neither assigns a field of its state, nor takes the address of one.
func checkStateWrites(sources []source) (out []string) {
	inspectPackage(sources, storeDir, func(s source, n ast.Node) {
		for _, target := range writtenBy(n) {
			if name := types.ExprString(target); stateField.MatchString(name) && !lentField.MatchString(name) {
				out = append(out, s.at(n, "%s is written; add a transition to package origin", name))
			}
		}
	})
	return out
}

func writtenBy(n ast.Node) []ast.Expr {
	switch n := n.(type) {
	case *ast.AssignStmt:
		return n.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{n.X}
	case *ast.UnaryExpr:
		if n.Op == token.AND {
			return []ast.Expr{n.X}
		}
	}
	return nil
}

// inspectPackage visits each node of a package without its tests.
func inspectPackage(sources []source, dir string, visit func(source, ast.Node)) {
	for _, s := range sources {
		if s.dir != dir || s.test {
			continue
		}
		for n := range ast.Preorder(s.file) {
			visit(s, n)
		}
	}
}
