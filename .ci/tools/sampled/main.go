// Sampled prints the tests that a plain go test leaves out, or runs with only a sample: those with the build tag
// explore, and those that reach Effort, QuickCases or LongTest of package wiretest. Each line has the directory of a
// package and the name of a test.
//
//	sampled FILE...
//
// It takes all test files of the packages. It follows names, not types, so it may print too many tests, never too few.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
)

func main() {
	packages := map[string]users{}
	for _, name := range os.Args[1:] {
		text, err := os.ReadFile(name)
		if err != nil {
			log.Fatal(err)
		}
		dir := path.Dir(name)
		if packages[dir] == nil {
			packages[dir] = users{}
		}
		if err := packages[dir].add(name, text); err != nil {
			log.Fatal(err)
		}
	}

	for _, dir := range slices.Sorted(maps.Keys(packages)) {
		for _, test := range packages[dir].sampledTests() {
			fmt.Printf("./%s %s\n", dir, test)
		}
	}
}

// users maps each name to the top-level declarations of a package that mention it.
type users map[string][]string

// effort is the name of wiretest.Effort. A declaration with the tag explore counts as its user.
const effort = "Effort"

// samplers are the functions of package wiretest that shorten or skip a test.
var samplers = []string{effort, "QuickCases", "LongTest"}

var (
	exploreTag = regexp.MustCompile(`(?m)^//go:build explore\b`)
	testName   = regexp.MustCompile(`^(Test|Fuzz)`)
)

// add notes the declarations of a file.
func (u users) add(name string, text []byte) error {
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}

	tagged := exploreTag.Match(text)
	for _, decl := range file.Decls {
		for _, user := range namesOf(decl) {
			if tagged {
				u[effort] = append(u[effort], user)
			}
			for node := range ast.Preorder(decl) {
				if used, ok := node.(*ast.Ident); ok {
					u[used.Name] = append(u[used.Name], user)
				}
			}
		}
	}
	return nil
}

// namesOf returns the function, method or variables that a declaration defines.
func namesOf(decl ast.Decl) []string {
	if function, ok := decl.(*ast.FuncDecl); ok {
		return []string{function.Name.Name}
	}

	var names []string
	for _, spec := range decl.(*ast.GenDecl).Specs {
		if value, ok := spec.(*ast.ValueSpec); ok {
			for _, name := range value.Names {
				names = append(names, name.Name)
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "_" })
}

// sampledTests returns the tests from which a chain of names leads to one of the samplers.
func (u users) sampledTests() []string {
	reached := slices.Clone(samplers)
	for i := 0; i < len(reached); i++ {
		for _, user := range u[reached[i]] {
			if !slices.Contains(reached, user) {
				reached = append(reached, user)
			}
		}
	}

	slices.Sort(reached)
	return slices.DeleteFunc(reached, func(name string) bool { return !testName.MatchString(name) })
}
