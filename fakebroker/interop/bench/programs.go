package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/proc"
)

// programs are the binaries that a session starts. One that no row needs is "".
type programs struct {
	self      string
	ottla     string
	profiled  string // ottla with testdata/profile.go
	kfake     string
	confluent string
}

// repository returns the top of the repository that has the working directory.
func repository() (string, error) {
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "fakebroker", "interop", "go.mod")); err == nil {
			return dir, nil
		}
	}
	return "", errors.Join(errors.New("run this command inside a clone of Ottla"), err)
}

// build makes the programs that the chosen rows need.
func (s *session) build(ctx context.Context) (err error) {
	p := &s.programs
	p.self, err = os.Executable()
	if err != nil {
		return err
	}
	needs := func(target string) bool { return s.has(aClient) && s.target == target }
	p.ottla = s.ottla
	needsOttla := needs("ottla") || s.has(aBroker, aStart, threeNodes) || slices.ContainsFunc(s.rows, row.needsCommand)
	if p.ottla == "" && needsOttla {
		p.ottla, err = s.goBuild(ctx, "ottla", "fakebroker/cmd/ottla", "0")
		if err != nil {
			return err
		}
	}
	if s.profile != "" && s.has(aBroker, threeNodes) {
		p.profiled, err = s.buildProfiled(ctx)
		if err != nil {
			return err
		}
	}
	if needs("kfake") || s.has(aBroker, aStart) {
		p.kfake, err = s.goBuild(ctx, "kfake", "fakebroker/interop/bench/kfake", "0")
		if err != nil {
			return err
		}
	}
	withConfluent := func(r row) bool { return r.measures == aClient && r.admits("confluent") }
	if slices.ContainsFunc(s.rows, withConfluent) && slices.Contains(s.clients, "confluent") {
		p.confluent, err = s.buildConfluent(ctx)
	}
	return err
}

// buildConfluent returns "" if there is no C compiler.
func (s *session) buildConfluent(ctx context.Context) (string, error) {
	out, err := proc.Output(proc.Command(ctx, "go", "env", "CC"))
	if err != nil {
		return "", err
	}
	compiler, _, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
	if _, err := exec.LookPath(compiler); err != nil {
		s.say("confluent-kafka-go is left out: it needs a C compiler, and %s is not installed", compiler)
		return "", nil
	}
	return s.goBuild(ctx, "confluent", "fakebroker/interop/bench/confluent", "1")
}

// buildProfiled adds a file to the command ottla, which has no profiler of its own.
func (s *session) buildProfiled(ctx context.Context) (string, error) {
	root, err := repository()
	if err != nil {
		return "", err
	}
	added := filepath.Join(root, "fakebroker/cmd/ottla/bench_profile.go")
	overlay, err := json.Marshal(map[string]map[string]string{
		"Replace": {added: filepath.Join(root, "fakebroker/interop/bench/testdata/profile.go")},
	})
	file := filepath.Join(s.dir, "overlay.json")
	if err := errors.Join(err, os.WriteFile(file, overlay, 0o644)); err != nil {
		return "", err
	}
	return s.goBuild(ctx, "ottla-profiled", "fakebroker/cmd/ottla", "0", "-overlay", file)
}

// goBuild builds the command in a directory of the repository. cgo is the value of CGO_ENABLED.
func (s *session) goBuild(ctx context.Context, name, dir, cgo string, flags ...string) (string, error) {
	root, err := repository()
	if err != nil {
		return "", err
	}
	s.say("building %s", name)
	file := filepath.Join(s.dir, name)
	cmd := proc.Command(ctx, "go", append([]string{"build", "-o", file}, flags...)...)
	cmd.Dir = filepath.Join(root, dir)
	cmd.Env = append(cmd.Env, "CGO_ENABLED="+cgo, "GOTMPDIR="+s.dir, "TMPDIR="+s.dir, "GOGC=300")
	_, err = proc.Output(cmd)
	return file, err
}
