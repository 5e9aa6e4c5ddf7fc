// Compat checks that programs keep working and that stored data opens. Run it with .ci/compat.
// client/docs/compatibility.md has the promises.
//
//	promised.go              which packages the promise covers
//	api.go declarations.go   their exported names, with apidiff
//	lists.go                 commands, and routes of the control API
//	steps.go                 which breaks upgrading.md excuses
//	tests.go                 runs the tests for stored data, and those that write lists and samples
//	baseline.go              makes a commit write the golden files and samples
package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Paths from the root of the repository.
const (
	apiFile      = ".ci/tools/compat/testdata/api.txt"
	releasedDir  = "fakebroker/testdata/released" // lists, and a directory of samples for each release
	baselineFile = releasedDir + "/baseline.txt"
	docsPage     = "client/docs/compatibility.md"
)

func main() {
	root, err := os.Getwd()
	switch args := os.Args[1:]; {
	case err != nil:
	case len(args) == 0:
		err = check(os.Stdout, root)
	case len(args) == 2 && args[0] == "baseline":
		err = moveBaseline(os.Stdout, root, args[1])
	default:
		fmt.Fprintln(os.Stderr, "usage: .ci/compat                  run all checks\n"+
			"       .ci/compat baseline COMMIT  make COMMIT the baseline")
		os.Exit(2)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "compat:", err)
		os.Exit(1)
	}
}

// check runs all checks on the tree at root.
func check(w io.Writer, root string) error {
	commit, err := os.ReadFile(filepath.Join(root, baselineFile))
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "baseline %.7s\n", commit)
	upgrade, err := readSteps(root, string(commit))
	if err != nil {
		return err
	}

	names := checks
	if havePostgres() {
		names = slices.Concat(names, postgresChecks)
	} else {
		fmt.Fprintf(w, "not run: %v need PostgreSQL; '.ci/run interop' runs them\n", postgresChecks)
	}
	everyRelease := []string{"OTTLA_EFFORT=full"}
	return errors.Join(checkAPI(w, root, upgrade), checkLists(w, root, upgrade), runTests(w, root, names, everyRelease))
}

// output runs a program in dir and returns its standard output.
func output(dir, program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s in %s: %w\n%s", program, args[0], dir, err, &stderr)
	}
	return string(out), nil
}

// walk visits what the go command sees below root, nested modules included.
func walk(root string, visit func(path string, d fs.DirEntry) error) error {
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		ignored := d.Name() == "testdata" || strings.ContainsAny(d.Name()[:1], "._")
		if d.IsDir() && path != root && ignored {
			return fs.SkipDir
		}
		return visit(path, d)
	})
}

// moduleOf returns the directory of the module that dir is in.
func moduleOf(dir string) string {
	for !exists(filepath.Join(dir, "go.mod")) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
