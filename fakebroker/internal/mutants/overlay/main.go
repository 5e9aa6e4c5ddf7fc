// Command overlay writes the build overlay that holds all mutants, and prints its path for the go command's -overlay.
// Run it in the root of the module, and again after each change of the source.
//
//	go run ./fakebroker/internal/mutants/overlay [-copy] [DIR]
//
// It writes to DIR, by default a new temporary directory. With -copy it writes a mutated copy of the whole module
// instead, and prints DIR.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
)

func main() {
	copyModule := flag.Bool("copy", false, "write a mutated copy of the module, not an overlay")
	flag.Parse()
	result, err := run(flag.Arg(0), *copyModule)
	if err != nil {
		fmt.Fprintln(os.Stderr, "overlay:", err)
		os.Exit(1)
	}
	fmt.Println(result)
}

func run(dir string, copyModule bool) (string, error) {
	root, err := os.Getwd()
	if err != nil {
		return "", err
	}
	files, err := mutants.Apply(os.DirFS(root))
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("run this in the root of the module: %w", err)
	} else if err != nil {
		return "", err
	}
	if dir == "" {
		dir, err = os.MkdirTemp("", "ottla-mutants-")
	} else {
		dir, err = filepath.Abs(dir)
	}
	if err != nil {
		return "", err
	}
	if dir == root {
		return "", errors.New("DIR is the module itself, whose source would be overwritten: name another directory")
	}
	if copyModule {
		if err := copyFiles(dir); err != nil {
			return "", err
		}
	}
	replaced := map[string]string{}
	for name, text := range files {
		replaced[filepath.Join(root, name)] = filepath.Join(dir, name)
		if err := write(filepath.Join(dir, name), []byte(text)); err != nil {
			return "", err
		}
	}
	if copyModule {
		return dir, nil
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "overlay.json")
	return name, write(name, overlay)
}

// copyFiles copies the regular files of the current directory to dir, without Git's.
func copyFiles(dir string) error {
	return filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if abs, _ := filepath.Abs(name); entry.IsDir() && (name == ".git" || abs == dir) {
			return fs.SkipDir
		}
		if !entry.Type().IsRegular() {
			return nil
		}
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		return write(filepath.Join(dir, name), data)
	})
}

func write(name string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, data, 0o644)
}
