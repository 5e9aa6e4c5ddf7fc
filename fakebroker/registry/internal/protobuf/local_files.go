package protobuf

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/wire/text"
)

// Limits of a local file. They are wider than the registry's, whose schemas come from the network.
const (
	maxLocalSize  = 32 << 20
	maxLocalWords = 300_000
)

const useDescriptorSet = "run 'buf build -o set.binpb' and use --proto set.binpb"

// localFiles are the files of a Local. A text is compiled under its absolute path, so it has one name however it is
// imported. A file of a descriptor set keeps its name.
type localFiles struct {
	given       []string // by these names
	importDirs  []string
	descriptors map[string]*descriptorpb.FileDescriptorProto
	texts       map[string]string   // a file is read once: it may be a pipe
	bySuffix    map[string][]string // the given texts, by each import that could mean them
	unreadable  error               // of the first file below a directory that is left out
}

func newLocalFiles(paths, importDirs []string) (*localFiles, error) {
	f := &localFiles{importDirs: slices.Clone(importDirs), texts: map[string]string{},
		descriptors: map[string]*descriptorpb.FileDescriptorProto{}, bySuffix: map[string][]string{}}
	for _, dir := range importDirs {
		if !isDir(dir) {
			return nil, fmt.Errorf("%s is no directory, so it cannot have imports", dir)
		}
	}
	for _, path := range paths {
		add := f.addFile
		if isDir(path) {
			add = f.addDir
		}
		if err := add(path); err != nil {
			return nil, err
		}
	}
	return f, nil
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func isProtoName(path string) bool { return strings.EqualFold(filepath.Ext(path), ".proto") }

// nameOf returns the name under which the text in a file is compiled.
func nameOf(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return path
}

// addDir adds the .proto files below a directory. It skips hidden files, and copies of the compiler's own.
func (f *localFiles) addDir(dir string) error {
	f.importDirs = append(f.importDirs, dir)
	root, found := nameOf(dir), false
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil && path == root {
			return err
		}
		f.unreadable = cmp.Or(f.unreadable, err)
		hidden := path != root && strings.HasPrefix(entry.Name(), ".")
		_, inGoogle, _ := strings.Cut(filepath.ToSlash(path), "/"+standardDir)
		switch {
		case hidden && entry.IsDir():
			return fs.SkipDir
		case hidden, entry.IsDir(), !isProtoName(path), isStandard(standardDir + inGoogle):
			return nil
		}
		found = true
		f.unreadable = cmp.Or(f.unreadable, f.addFile(path))
		return nil
	})
	if err == nil && !found {
		return fmt.Errorf("the directory %s has no .proto file", dir)
	}
	return err
}

// addFile adds a text or a descriptor set. The content decides: sets have many extensions, and Notepad adds one.
func (f *localFiles) addFile(path string) error {
	data, err := readLimited(path)
	if err != nil {
		return err
	}
	if set := parseSet(data); set != nil {
		return f.addSet(path, set)
	}

	name := nameOf(path)
	if f.texts[name] != "" {
		return nil
	}
	if err := f.keepText(name, data); err != nil {
		return fmt.Errorf("%s is neither a .proto file nor a descriptor set of protoc or buf: %w", path, err)
	}
	f.given = append(f.given, name)
	slashed := filepath.ToSlash(name)
	for i, c := range slashed {
		if c == '/' {
			f.bySuffix[slashed[i+1:]] = append(f.bySuffix[slashed[i+1:]], name)
		}
	}
	return nil
}

func readLimited(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	tooLarge := fmt.Errorf("%s is larger than the limit of %d MiB: expected a .proto file or a descriptor set", path, maxLocalSize>>20)
	if info, err := file.Stat(); err == nil && info.Size() > maxLocalSize {
		return nil, tooLarge
	}
	data, err := io.ReadAll(io.LimitReader(file, maxLocalSize+1))
	if len(data) > maxLocalSize {
		return nil, tooLarge
	}
	return data, err
}

func (f *localFiles) keepText(name string, data []byte) error {
	data, err := text.Decode(data)
	if err != nil {
		return err
	}
	content := string(data)
	if strings.TrimSpace(content) == "" {
		return errors.New("it is empty")
	}
	if err := withinWords(content, maxLocalWords, "split the file"); err != nil {
		return err
	}
	f.texts[name] = content
	return nil
}

// locate reads the file that an import means, and returns its name.
func (f *localFiles) locate(importer, imported string) (string, error) {
	if isStandard(imported) || f.descriptors[imported] != nil {
		return imported, nil
	}
	path := ""
	if f.texts[importer] != "" { // a descriptor set has no directory
		path = f.search(importer, imported)
	}
	switch {
	case path == "" && isIncluded(imported):
		return imported, nil
	case f.descriptors[importer] != nil:
		return "", fmt.Errorf("%s imports %q, which the descriptor set lacks: write the set with protoc --include_imports", importer, imported)
	case path == "":
		return "", fmt.Errorf("%s imports %q, which is not found: name the directory that has it with --proto-path, or %s",
			importer, imported, useDescriptorSet)
	}

	name := nameOf(path)
	if f.texts[name] != "" {
		return name, nil
	}
	data, err := readLimited(path)
	if err != nil {
		return "", err
	}
	if err := f.keepText(name, data); err != nil {
		return "", fmt.Errorf("%s is no .proto file: %w", path, err)
	}
	return name, nil
}

// search returns the path of an import, or "". An import is relative to the root of its project, which people seldom
// name. So it also looks in the importer's directory and those above it, and last among the given files.
func (f *localFiles) search(importer, imported string) string {
	dirs := slices.Clone(f.importDirs)
	for at := importer; at != filepath.Dir(at); at = filepath.Dir(at) {
		dirs = append(dirs, filepath.Dir(at))
	}
	for _, dir := range dirs {
		path := filepath.Join(dir, imported)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && nameOf(path) != importer {
			return path
		}
	}

	fitting := ""
	for _, name := range f.bySuffix[imported] {
		switch {
		case name == importer:
		case fitting == "":
			fitting = name
		case f.texts[name] != f.texts[fitting]:
			return ""
		}
	}
	return fitting
}
