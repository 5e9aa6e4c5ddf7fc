package main

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/accepted"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/outcome"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/scenario"
)

// scenarios is the directory of this program and its scenarios, below the repository's root.
const scenarios = "fakebroker/interop/releases"

// judged is all that a side takes from its own tree. It includes the broker, which compiles only with the wire and the
// SDK of its own version.
var judged = []string{"go.mod", "go.sum", "wire", "client", "producer", "groupmember", "admin", "consumer", "txn", "fakebroker"}

type release struct{ version, commit string }

// releaseRow matches a row of the first table in RELEASING.md.
var releaseRow = regexp.MustCompile("(?m)^\\| (v[0-9.]+) \\| `([0-9a-f]+)` \\|$")

// repository is this checkout.
type repository struct {
	root     string
	releases []release // the oldest first
}

func openRepository(ctx context.Context) (*repository, error) {
	root, err := output(ctx, ".", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	r := &repository{root: strings.TrimSpace(string(root))}
	page, err := os.ReadFile(filepath.Join(r.root, ".github", "RELEASING.md"))
	if err != nil {
		return nil, err
	}

	for _, row := range releaseRow.FindAllStringSubmatch(string(page), -1) {
		r.releases = append(r.releases, release{row[1], row[2]})
	}
	if len(r.releases) == 0 {
		return nil, fmt.Errorf("RELEASING.md has no row that matches %s", releaseRow)
	}
	return r, nil
}

func (r *repository) indexOf(version string) int {
	return slices.IndexFunc(r.releases, func(x release) bool { return x.version == version })
}

func (r *repository) last() release { return r.releases[len(r.releases)-1] }

// files returns the files of a directory, a release or a commit.
func (r *repository) files(ctx context.Context, name string) (fs.FS, error) {
	if i := r.indexOf(name); i >= 0 {
		name = r.releases[i].commit
	} else if info, err := os.Stat(name); err == nil && info.IsDir() {
		return os.DirFS(name), nil
	}
	archive, err := output(ctx, r.root, "git", "archive", "--format=zip", "-0", name)
	if err != nil {
		return nil, fmt.Errorf("%s is no directory, release or commit (a shallow clone needs git fetch --unshallow): %w", name, err)
	}
	return zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
}

// buildSides compiles the scenarios for the change and for the last release, in the directory scratch.
func buildSides(ctx context.Context, scratch string, change string) (*sides, error) {
	r, err := openRepository(ctx)
	if err != nil {
		return nil, err
	}

	last := r.last().version
	s := &sides{prices: accepted.Prices, failures: known.Of(known.Releases)}
	s.release = &side{name: last}
	s.release.run, err = r.build(ctx, filepath.Join(scratch, last), last)
	if err != nil {
		return nil, err
	}

	s.change = &side{name: change}
	if change == "" {
		s.change.name, change = "this tree", r.root
	}
	s.change.run, err = r.build(ctx, filepath.Join(scratch, "change"), change)
	return s, err
}

// build makes one module in dir from the SDK and the broker of name, and the scenarios of this tree.
func (r *repository) build(ctx context.Context, dir, name string) (runner, error) {
	tree, err := r.files(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := copyCode(dir, tree, judged...); err != nil {
		return nil, fmt.Errorf("copy %s: %w", name, err)
	}
	if err := copyCode(dir, os.DirFS(r.root), scenarios); err != nil {
		return nil, err
	}

	tags := []string{"side"} // it leaves out the tests that need a package of this tree's broker
	if r.indexOf(name) >= 0 {
		tags = append(tags, "released")
	}
	// With -trimpath, Go's build cache does not depend on dir.
	binary := filepath.Join(dir, "scenario.exe")
	_, err = output(ctx, dir, "go", "test", "-c", "-o", binary, "-trimpath", "-vet=off", "-ldflags=-w",
		"-tags="+strings.Join(tags, ","), "./"+path.Join(scenarios, "internal/scenario"))
	if err != nil {
		return nil, fmt.Errorf("compile the scenarios with %s: %w", name, err)
	}
	return func(ctx context.Context, s scenario.Scenario, run scenario.Run) (*outcome.Outcome, error) {
		return s.Run(ctx, binary, run)
	}, nil
}

// copyCode copies files and directories, without test data and nested modules.
func copyCode(dir string, from fs.FS, names ...string) error {
	visit := func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		target := filepath.Join(dir, filepath.FromSlash(name))
		if entry.IsDir() {
			if _, err := fs.Stat(from, path.Join(name, "go.mod")); err == nil || entry.Name() == "testdata" {
				return fs.SkipDir
			}
			return nil
		}

		data, err := fs.ReadFile(from, name)
		if err != nil {
			return err
		}
		if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
			return err
		}
		return os.WriteFile(target, data, 0o600)
	}

	for _, name := range names {
		if err := fs.WalkDir(from, name, visit); err != nil {
			return err
		}
	}
	return nil
}

// output runs a command in dir, and returns its standard output.
func output(ctx context.Context, dir string, words ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir = dir
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w\n%s", words[0], words[1], err, stderr.Bytes())
	}
	return out, nil
}
