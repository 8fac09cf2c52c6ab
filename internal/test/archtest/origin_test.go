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
	// Package origin names the types of packages that do I/O, so its imports alone prove nothing.
	impureCall = regexp.MustCompile(`^(os|unix|syscall|rand|context|tree|journal|saved|storage|undochain)\.\w+$|^time\.(Now|Since|Until|Sleep)$`)
	stateField = regexp.MustCompile(`^[*(]*[\w.]+\.state\.`)
	// lentField belongs to package saved.
	lentField = regexp.MustCompile(`\.state\.Ledger$`)
)

// checkOrigin checks that package origin reads no file and no clock.
func checkOrigin(sources []source) (out []string) {
	inspectPackage(sources, originDir, func(s source, n ast.Node) {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return
		}
		if name := types.ExprString(call.Fun); impureCall.MatchString(name) && name != "tree.Lineage" {
			out = append(out, s.at(n, "package origin is pure, and may not call %s", name))
		}
	})
	return out
}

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
