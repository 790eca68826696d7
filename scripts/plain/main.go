// Plain reports each if statement that begins with unrelated work, in the Go files that its arguments name:
//
//	if n++; done {
//
// Such a statement hides an effect in the line of a condition. scripts/lint runs the program on all Go files.
package main

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"slices"
)

func main() {
	log.SetFlags(0)
	flag.Parse()
	failed := false
	for _, name := range flag.Args() {
		found, err := check(name, nil)
		if err != nil {
			log.Fatal(err)
		}
		for _, position := range found {
			fmt.Printf("%s: the condition doesn't use the statement before it; put that statement on its own line\n", position)
			failed = true
		}
	}
	if failed {
		os.Exit(1)
	}
}

// check returns the positions of the offending statements. Its arguments are those of [parser.ParseFile].
func check(name string, source any) (found []token.Position, err error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for node := range ast.Preorder(file) {
		if s, ok := node.(*ast.IfStmt); ok && hidesWork(s) {
			found = append(found, files.Position(s.Pos()))
		}
	}
	return found, nil
}

// hidesWork reports whether s begins with a statement that neither declares a variable nor assigns one that the
// condition uses.
func hidesWork(s *ast.IfStmt) bool {
	assignment, ok := s.Init.(*ast.AssignStmt)
	if !ok {
		return s.Init != nil
	}
	if assignment.Tok == token.DEFINE {
		return false
	}
	return !slices.ContainsFunc(assignment.Lhs, func(target ast.Expr) bool { return contains(s.Cond, target) })
}

// contains reports whether part occurs in whole.
func contains(whole, part ast.Expr) bool {
	for node := range ast.Preorder(whole) {
		if e, ok := node.(ast.Expr); ok && types.ExprString(e) == types.ExprString(part) {
			return true
		}
	}
	return false
}
