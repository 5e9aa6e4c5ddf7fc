package mutants

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// An edit puts code before, after or in place of an anchor.
type edit struct {
	anchor string
	place  place
	code   string
	helper string // imports and declarations that code needs; they become a file of the same package
}

type place int

const (
	beforeAnchor place = iota
	afterAnchor
	overAnchor
)

// before inserts statements or cases before the anchor, which must begin a statement or a case.
func before(anchor, code string) edit { return edit{anchor: anchor, code: code + "\n"} }

// after inserts code directly after the anchor, on the same line. Begin a statement with "; ".
func after(anchor, code string) edit { return edit{anchor: anchor, place: afterAnchor, code: code} }

// replace puts code in place of the anchor.
func replace(anchor, code string) edit { return edit{anchor: anchor, place: overAnchor, code: code} }

func (e edit) with(helper string) edit {
	e.helper = helper
	return e
}

// A splice is an edit whose anchor was found. It replaces the bytes from start to end of a file.
type splice struct {
	start, end   int
	mutant, code string
}

const (
	internal = "fakebroker/internal"
	// switchFile is added to each mutated package, so that the mutated files need no new import.
	switchFile = `
import "github.com/ottla-kafka/ottla/fakebroker/internal/mutants"

func mutantEnabled(name string) bool { return mutants.Enabled(name) }
`
	// sdkSwitchFile takes its place in the SDK, which cannot import this package.
	sdkSwitchFile = `
import "os"

func mutantEnabled(name string) bool { return os.Getenv("OTTLA_MUTANT") == name }
`
	// overlaidFile is added to this package. Variables are initialized before any init function runs.
	overlaidFile = `package mutants

var _ = func() bool { overlaid = true; return true }()
`
)

var packageClause = regexp.MustCompile(`(?m)^package \w+\n`)

// Apply applies all edits to the module's source. It returns the changed and added files by their paths in the module.
// The error lists every edit that does not apply exactly once.
func Apply(module fs.FS) (map[string]string, error) {
	out := map[string]string{internal + "/mutants/overlaid.go": overlaidFile}
	var errs []error
	for _, area := range table {
		sources, err := readSources(module, area.dir)
		if err != nil {
			return nil, err
		}
		if err := apply(area.mutants, sources, out); err != nil {
			errs = append(errs, fmt.Errorf("correct %s/mutants/%s.go:\n%w", internal, path.Base(area.dir), err))
		}
	}
	return out, errors.Join(errs...)
}

// readSources returns the Go files in and below dir, without tests.
func readSources(module fs.FS, dir string) (map[string]string, error) {
	sources := map[string]string{}
	return sources, fs.WalkDir(module, dir, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(module, name)
		sources[name] = strings.ReplaceAll(string(text), "\r\n", "\n")
		return err
	})
}

// apply adds to out the files that the mutants change or need.
func apply(mutants []mutant, sources, out map[string]string) error {
	var errs []error
	splices := map[string][]splice{}
	for i, m := range mutants {
		for j, e := range m.edits {
			file, s, err := e.locate(sources)
			if err != nil {
				errs = append(errs, fmt.Errorf("mutant %q: %w", m.name, err))
				continue
			}
			s.mutant, s.code = m.name, strings.ReplaceAll(e.code, "$on", fmt.Sprintf("mutantEnabled(%q)", m.name))
			splices[file] = append(splices[file], s)
			dir, clause := path.Dir(file), packageClause.FindString(sources[file])
			out[dir+"/mutant_switch.go"] = clause + switchFileOf(dir)
			if e.helper != "" {
				out[fmt.Sprintf("%s/mutant_%d_%d.go", dir, i, j)] = clause + e.helper
			}
		}
	}
	for _, file := range slices.Sorted(maps.Keys(splices)) {
		text, err := spliceAll(sources[file], splices[file])
		out[file], errs = text, append(errs, err)
	}
	return errors.Join(errs...)
}

func switchFileOf(dir string) string {
	if strings.HasPrefix(dir, internal) {
		return switchFile
	}
	return sdkSwitchFile
}

// locate finds the only occurrence of the anchor.
func (e edit) locate(sources map[string]string) (file string, s splice, err error) {
	words := strings.Fields(e.anchor)
	longest := slices.MaxFunc(words, func(a, b string) int { return len(a) - len(b) })
	pattern := regexp.MustCompile(strings.Join(strings.Fields(regexp.QuoteMeta(e.anchor)), `\s+`))
	var found []string
	for name, text := range sources {
		if !strings.Contains(text, longest) { // much faster than the pattern
			continue
		}
		for _, at := range pattern.FindAllStringIndex(text, -1) {
			file, s = name, splice{start: at[0], end: at[1]}
			found = append(found, fmt.Sprintf("%s:%d", name, 1+strings.Count(text[:at[0]], "\n")))
		}
	}
	if len(found) != 1 {
		slices.Sort(found)
		return "", s, fmt.Errorf("`%s` must occur once, and occurs %d times %v", e.anchor, len(found), found)
	}
	switch e.place {
	case beforeAnchor:
		s.end = s.start
	case afterAnchor:
		s.start = s.end
	}
	return file, s, nil
}

// spliceAll applies splices to a text. Insertions at the same position keep the order of the table.
func spliceAll(text string, splices []splice) (string, error) {
	slices.SortStableFunc(splices, func(a, b splice) int { return cmp.Or(a.start-b.start, a.end-b.end) })
	var out strings.Builder
	var last splice
	for _, s := range splices {
		if s.start < last.end {
			return "", fmt.Errorf("mutant %q edits text that mutant %q replaces", s.mutant, last.mutant)
		}
		out.WriteString(text[last.end:s.start] + s.code)
		last = s
	}
	return out.String() + text[last.end:], nil
}
