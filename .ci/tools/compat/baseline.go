package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// moveBaseline makes a commit the baseline of the tree at root. It changes that tree only after all else has worked.
func moveBaseline(w io.Writer, root, revision string) error {
	commit, err := output(root, "git", "rev-parse", "--verify", "--end-of-options", revision+"^{commit}")
	if err != nil {
		return fmt.Errorf("%s is no commit of this clone: fetch it first: %w", revision, err)
	}
	commit = strings.TrimSpace(commit)
	if _, err := readSteps(root, commit); err != nil {
		return err
	}
	if !havePostgres() {
		return errors.New("the samples of the journal need PostgreSQL: .ci/install installs it")
	}

	scratch, err := os.MkdirTemp("", "ottla-compat-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	tree, written := filepath.Join(scratch, "tree"), filepath.Join(scratch, "written")
	if err := export(root, commit, tree); err != nil {
		return err
	}

	a, err := readAPI(tree)
	if err != nil {
		return err
	}
	if _, _, err := a.breaks(a.format()); err != nil {
		return fmt.Errorf("the new golden file would not be readable: %w", err)
	}
	if err := runTests(w, tree, slices.Concat(listWriters, sampleWriters), []string{writeEnv + "=" + written}); err != nil {
		return err
	}

	if exists(filepath.Join(root, baselineFile)) {
		if err := addMissing(tree, commit, written); err != nil {
			return err
		}
		if err := check(w, tree); err != nil {
			return fmt.Errorf("%w\n%.7s breaks the present baseline, which stays as it is", err, commit)
		}
	}

	if err := install(root, commit, written, a.format()); err != nil {
		return err
	}
	fmt.Fprintf(w, "The baseline is %.7s. Run .ci/compat, then commit %s and %s.\n", commit, releasedDir, apiFile)
	return nil
}

// export puts the files of a commit into tree, with the golden files, the samples and the index of root instead of its
// own. The tree also borrows each file released*_test.go that it lacks, so a later writer can run against its code.
func export(root, commit, tree string) error {
	if err := os.MkdirAll(tree, 0o755); err != nil {
		return err
	}
	if _, err := output(root, "git", "archive", "-o", tree+".tar", commit); err != nil {
		return err
	}
	if _, err := output(tree, "tar", "-xf", tree+".tar"); err != nil {
		return err
	}

	tests, err := testFiles(root)
	if err != nil {
		return err
	}
	borrowed := []string{filepath.Join(root, apiFile), filepath.Join(root, releasedDir), filepath.Join(root, indexPage)}
	for _, test := range tests {
		if !exists(filepath.Join(tree, strings.TrimPrefix(test, root))) {
			borrowed = append(borrowed, test)
		}
	}

	for _, from := range borrowed {
		to := filepath.Join(tree, strings.TrimPrefix(from, root))
		if err := os.RemoveAll(to); err != nil {
			return err
		}
		if exists(from) {
			if err := copyAll(to, from); err != nil {
				return err
			}
		}
	}
	return nil
}

// addMissing adds the samples, and the lists that the present baseline lacks. A new check has nothing else to read.
func addMissing(tree, commit, written string) error {
	lists, err := os.ReadDir(filepath.Join(written, "lists"))
	if err != nil {
		return err
	}
	for _, list := range lists {
		to := filepath.Join(tree, releasedDir, list.Name())
		if exists(to) {
			continue
		}
		if err := copyAll(to, filepath.Join(written, "lists", list.Name())); err != nil {
			return err
		}
	}
	return addSamples(tree, commit, written)
}

// addSamples never replaces or removes a sample.
func addSamples(root, commit, written string) error {
	samples := filepath.Join(root, releasedDir, commit[:7])
	if exists(samples) {
		return nil
	}
	return copyAll(samples, filepath.Join(written, "samples"))
}

// install replaces the lists, and adds the samples.
func install(root, commit, written string, api []byte) error {
	if err := addSamples(root, commit, written); err != nil {
		return err
	}
	return errors.Join(
		copyAll(filepath.Join(root, releasedDir), filepath.Join(written, "lists")),
		writeFile(filepath.Join(root, apiFile), api),
		writeFile(filepath.Join(root, baselineFile), []byte(commit+"\n")))
}

// copyAll copies a file, or all files of a directory.
func copyAll(to, from string) error {
	return filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return writeFile(filepath.Join(to, strings.TrimPrefix(path, from)), content)
	})
}

func writeFile(name string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, content, 0o644)
}
