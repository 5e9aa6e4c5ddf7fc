package main

import (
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

// checks are the tests that open stored data. Each must run and pass, so a move of packages cannot lose one.
var checks = []string{
	"TestReleasedDataDirectoriesOpen",
	"TestReleasedSnapshotsOpen",
	"TestReleasedDeadLetterHeadersStay",
	"TestReleasedDeadLettersGoBack",
	"TestReleasedSQLiteJournalsOpen",
	"TestReleasedSQLiteSendersOpen",
	"TestReleasedStreamsContinue",
	"TestReleasedSortedStreamsContinue",
	"TestReleasedOvertakenStreamsContinue",
	"TestReleasedTypedStreamsContinue",
	"TestReleasedOutlinedStreamsContinue",
	"TestReleasedPendingStartsContinue",
	"TestReleasedAsideListsContinue",
	"TestReleasedTransactionalListsContinue",
	"TestReleasedProfilesOpen",
	"TestReleasedInboxNotesContinue",
}

// postgresChecks need a PostgreSQL. The stage interop installs one and always runs these tests.
var postgresChecks = []string{
	"TestReleasedPostgresJournalsOpen",
	"TestReleasedPostgresSendersOpen",
}

// listWriters are the tests that write lists to the directory in writeEnv.
var listWriters = []string{
	"TestWriteReleasedCommands",
	"TestWriteReleasedControlRoutes",
}

// sampleWriters are the tests that write samples to that directory.
var sampleWriters = []string{
	"TestWriteReleasedData",
	"TestWriteReleasedJournals",
	"TestWriteReleasedStreams",
	"TestWriteReleasedSortedStreams",
	"TestWriteReleasedOvertakenStreams",
	"TestWriteReleasedTypedStreams",
	"TestWriteReleasedOutlinedStreams",
	"TestWriteReleasedPendingStarts",
	"TestWriteReleasedAsideLists",
	"TestWriteReleasedTransactionalLists",
	"TestWriteReleasedProfiles",
	"TestWriteReleasedInboxNotes",
}

const writeEnv = "OTTLA_WRITE_RELEASED"

func havePostgres() bool {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres") // the pattern is valid
	return found != nil
}

// testFiles returns the files with these tests, wherever they are now.
func testFiles(root string) (files []string, err error) {
	err = walk(root, func(path string, d fs.DirEntry) error {
		if strings.HasPrefix(d.Name(), "released") && strings.HasSuffix(d.Name(), "_test.go") {
			files = append(files, path)
		}
		return nil
	})
	return files, err
}

// runTests runs the named tests. A test that is missing or skipped is an error.
func runTests(w io.Writer, root string, names, env []string) error {
	files, err := testFiles(root)
	if err != nil {
		return err
	}
	modules := map[string][]string{}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(names, func(name string) bool { return strings.Contains(string(source), "func "+name+"(") }) {
			continue // its package need not be compiled
		}
		dir := filepath.Dir(file)
		if module := moduleOf(dir); !slices.Contains(modules[module], dir) {
			modules[module] = append(modules[module], dir)
		}
	}
	var log string
	var errs []error
	for module, dirs := range modules {
		args := []string{"test", "-vet=off", "-count=1", "-v", "-run", "^(" + strings.Join(names, "|") + ")$"}
		cmd := exec.Command("go", append(args, dirs...)...)
		cmd.Dir = module
		cmd.Env = append(append(cmd.Environ(), writeEnv+"="), env...)
		out, err := cmd.CombinedOutput()
		log += "\n" + string(out)
		if err != nil {
			errs = append(errs, fmt.Errorf("go test: %w\n%s", err, withoutProgress(string(out))))
		}
	}
	for _, name := range names {
		if strings.Contains(log, "\n--- PASS: "+name+" ") {
			fmt.Fprintln(w, "ok ", name)
		} else if errs == nil {
			return fmt.Errorf("%s did not run: keep it in a file released*_test.go, and do not skip it", name)
		}
	}
	return errors.Join(errs...)
}

// withoutProgress drops the lines that only go test -v prints.
func withoutProgress(out string) (rest string) {
	for line := range strings.Lines(out) {
		if text := strings.TrimSpace(line); !strings.HasPrefix(text, "=== ") && !strings.HasPrefix(text, "--- PASS") {
			rest += line
		}
	}
	return rest
}
