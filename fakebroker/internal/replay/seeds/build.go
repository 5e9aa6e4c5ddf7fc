package seeds

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// A Package is the test binary of a package.
type Package struct {
	Dir    string   // the working directory of its tests
	Binary string   // a copy that outlasts the go command
	Args   []string // the arguments that the go command would pass to it
}

// KeepCommand is the first argument when the go command runs this program in place of a test binary; see Keep.
const KeepCommand = "keep-test-binary"

// Build builds the test binaries of packages. args are the flags and packages of `go test`. The go command's output
// goes to out.
func (t *Toolchain) Build(ctx context.Context, args []string, cache string, out io.Writer) ([]Package, error) {
	own, err := os.Executable()
	if err != nil {
		return nil, err
	}
	list, err := os.MkdirTemp("", "ottla-test-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(list)
	binaries := filepath.Join(cache, "tests")
	forget(binaries)
	keep := fmt.Sprintf("-exec='%s' %s '%s' '%s'", own, KeepCommand, binaries, list)
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, t.command, append([]string{"test", "-overlay=" + t.overlay, "-count=1", "-vet=off", keep}, args...)...)
	cmd.Env = t.env
	cmd.Stdout = &said
	cmd.Stderr = &said
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, 10*time.Second
	if err := cmd.Run(); err != nil {
		_, _ = out.Write(finished().ReplaceAll(said.Bytes(), nil))
		return nil, fmt.Errorf("the tests cannot be built: go test: %w", err)
	}
	names, err := filepath.Glob(filepath.Join(list, "*"))
	if err != nil {
		return nil, err
	}
	packages := make([]Package, len(names))
	for i, name := range names {
		text, err := os.ReadFile(name)
		if err == nil {
			err = json.Unmarshal(text, &packages[i])
		}
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(packages, func(a, b Package) int { return strings.Compare(a.Dir, b.Dir) })
	return packages, nil
}

// finished matches the go command's line for a package that was built.
var finished = lazy.Regexp(`(?m)^(ok  |\?   )\t.*\n`)

// forget removes the binaries that have not been used for a day.
func forget(directory string) {
	entries, _ := os.ReadDir(directory) // there is none before the first build
	for _, e := range entries {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > 24*time.Hour {
			_ = os.RemoveAll(filepath.Join(directory, e.Name()))
		}
	}
}

// Keep runs in place of a test binary. It copies the binary and records its arguments. args follow KeepCommand: the
// directory for binaries, the directory for those records, and the test's command line.
func Keep(args []string) error {
	if len(args) < 3 {
		return errors.New("only the go command calls this")
	}
	binary, err := os.ReadFile(args[2])
	if err != nil {
		return err
	}
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	// The name is a hash of the content, so a new build never replaces a binary that is running.
	hash := fmt.Sprintf("%x", sha256.Sum256(binary))[:12]
	kept := filepath.Join(args[0], hash, filepath.Base(args[2]))
	if _, err := os.Stat(kept); err != nil {
		if err := write(kept, binary, 0o755); err != nil {
			return err
		}
	}
	_ = os.Chtimes(filepath.Dir(kept), time.Time{}, time.Now()) // see forget
	note, err := json.Marshal(Package{Dir: dir, Binary: kept, Args: args[3:]})
	if err != nil {
		return err
	}
	return write(filepath.Join(args[1], fmt.Sprintf("%x", sha256.Sum256([]byte(dir)))), note, 0o644)
}
