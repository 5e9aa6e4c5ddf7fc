package protobuf

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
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
	importDirs  []string // of --proto-path
	givenDirs   []string // of --proto
	descriptors map[string]*descriptorpb.FileDescriptorProto
	texts       map[string]string   // a file is read once: it may be a pipe
	bySuffix    map[string][]string // the given texts, by each import that could mean them
	types       map[string]typeSet  // the results of typesOf
	unreadable  error               // of the first file below a directory that is left out
}

func newLocalFiles(paths, importDirs []string) (*localFiles, error) {
	f := &localFiles{texts: map[string]string{}, types: map[string]typeSet{},
		descriptors: map[string]*descriptorpb.FileDescriptorProto{}, bySuffix: map[string][]string{}}
	for _, dir := range importDirs {
		if !isDir(dir) {
			return nil, fmt.Errorf("%s is no directory, so it cannot have imports", dir)
		}
		f.importDirs = append(f.importDirs, nameOf(dir))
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
	root, found := nameOf(dir), false
	f.givenDirs = append(f.givenDirs, root)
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

// stringOrComment also matches strings, because // in a string begins no comment.
var stringOrComment = lazy.Regexp(`"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|//.*|(?s:/\*.*?\*/)`)

// checkOutsideComments refuses bytes that are not UTF-8, which the compiler would replace in a default or a json_name.
func checkOutsideComments(data []byte) error {
	if utf8.Valid(data) { // the expression is slow
		return nil
	}
	return text.Check(stringOrComment().ReplaceAllFunc(data, func(part []byte) []byte {
		if part[0] == '/' {
			return bytes.ToValidUTF8(part, nil)
		}
		return part
	}))
}

func (f *localFiles) keepText(name string, data []byte) error {
	data, err := text.Decode(data)
	if err != nil {
		return err
	}
	if err := checkOutsideComments(data); err != nil {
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

// locate reads the file that an import means, and returns its name and those of its rivals. usable is that of choose.
func (f *localFiles) locate(importer, imported string, usable func(file string) []string) (name string, rivals []string, _ error) {
	isInSet := f.descriptors[importer] != nil // so it has no directory
	if isStandard(imported) || (isInSet && f.descriptors[imported] != nil) {
		return imported, nil, nil
	}
	var all []candidate
	if f.texts[importer] != "" {
		all = f.candidates(importer, imported)
	}
	switch {
	case all == nil && isIncluded(imported):
		return imported, nil, nil
	case isInSet:
		return "", nil, fmt.Errorf("%s imports %q, which the descriptor set lacks: write the set with protoc --include_imports", importer, imported)
	case all == nil:
		return "", nil, fmt.Errorf("%s imports %q, which is not found: name the directory that has it with --proto-path, or %s",
			importer, imported, useDescriptorSet)
	}

	name, rivals = f.choose(importer, all, usable)
	return name, rivals, f.load(name)
}

// load reads a candidate, unless that is done.
func (f *localFiles) load(name string) error {
	if f.texts[name] != "" || f.descriptors[name] != nil {
		return nil
	}
	data, err := readLimited(name)
	if err != nil {
		return err
	}
	if err := f.keepText(name, data); err != nil {
		return fmt.Errorf("%s is no .proto file: %w", name, err)
	}
	return nil
}
