package archtest

import (
	"fmt"
	"go/ast"
	"go/token"
	"regexp"
	"strings"
)

const coreDir = "raft"

var later = regexp.MustCompile(`\b(TODO|FIXME)\b`)

// rule is one architecture rule. check returns its complaints about some files.
type rule struct {
	name  string
	check func([]source) []string
}

var rules = []rule{
	{"imports", checkImports},
	{"the agent does without failover", checkFailoverImports},
	{"one reader of TOML", checkTOML},
	{"core is pure", checkCore},
	{"reconcile is pure", checkPure(reconcileDir, "failover.CheckImages", "failover.Upgrades", "failover.WithImages")},
	{"origin is pure", checkPure(originDir, "tree.Lineage")},
	{"origin owns the state", checkStateWrites},
	{"package comments", checkPackageComments},
	{"nothing left for later", checkLater},
}

// checkTOML checks that no text reaches a parser of TOML without the limits of the one reader.
func checkTOML(sources []source) []string {
	const reader = "internal/sys/toml"
	var out []string
	for _, s := range sources {
		if s.dir == reader || s.test {
			continue
		}
		for _, i := range s.imports() {
			if i.below == "" && strings.Contains(i.path, "toml") {
				out = append(out, s.at(i.spec, "import %s in place of %s", reader, i.path))
			}
		}
	}
	return out
}

// checkCore checks that package raft starts no goroutine and uses integers only. checkImports limits
// its imports.
func checkCore(sources []source) []string {
	var out []string
	for _, s := range sources {
		if s.dir != coreDir || s.test {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.GoStmt:
				out = append(out, s.at(n, "a goroutine in package raft"))
			case *ast.Ident:
				switch n.Name {
				case "float32", "float64", "complex64", "complex128":
					out = append(out, s.at(n, "floating point in package raft"))
				}
			case *ast.BasicLit:
				if n.Kind == token.FLOAT || n.Kind == token.IMAG {
					out = append(out, s.at(n, "floating point in package raft"))
				}
			}
			return true
		})
	}
	return out
}

// checkPackageComments checks that every package has a package comment. A package without other
// files has it in a test file.
func checkPackageComments(sources []source) []string {
	names := make(map[string]string)
	documented := make(map[string]bool)
	var order []string
	for _, s := range sources {
		if _, seen := names[s.dir]; !seen {
			order = append(order, s.dir)
			names[s.dir] = strings.TrimSuffix(s.file.Name.Name, "_test")
		}
		text := s.file.Doc.Text()
		name := s.file.Name.Name
		if name == "main" && text != "" || strings.HasPrefix(text, "Package "+name+" ") {
			documented[s.dir] = true
		}
	}
	var out []string
	for _, dir := range order {
		if !documented[dir] {
			out = append(out, fmt.Sprintf("%s: no comment that begins with \"Package %s \"", dir, names[dir]))
		}
	}
	return out
}

func checkLater(sources []source) []string {
	var out []string
	for _, s := range sources {
		for _, g := range s.file.Comments {
			for _, c := range g.List {
				if word := later.FindString(c.Text); word != "" {
					out = append(out, s.at(c, "%s: do it, or open an issue", word))
				}
			}
		}
	}
	return out
}
