package gssapi

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/ottla-kafka/ottla/wire/text"
)

// profile is krb5.conf with all files that it includes, in the syntax of MIT Kerberos. gokrb5's reader is not used: it
// skips includes, and refuses values that MIT accepts, also of keys that no client needs.
type profile struct {
	relations []relation // in the order of the files
	missing   []string   // included files and directories that do not exist

	readFile func(name string) ([]byte, error)
	readDir  func(name string) ([]os.DirEntry, error)
	included map[string]bool
}

// relation is one "name = value".
type relation struct {
	section, group string // group is the name before the braces, such as a realm; empty outside of braces
	name, value    string
	place          string // FILE:LINE
}

// maxProfileFiles ends a cycle of includes whose paths differ each time.
const maxProfileFiles = 1000

func newProfile() *profile {
	return &profile{readFile: text.ReadFile, readDir: os.ReadDir, included: make(map[string]bool)}
}

// read adds a file. Errors give the line, but not its text: the file may be another one, with secrets.
func (p *profile) read(file string) error {
	if p.included[filepath.Clean(file)] {
		return nil
	}
	p.included[filepath.Clean(file)] = true
	if len(p.included) > maxProfileFiles {
		return fmt.Errorf("%s: more than %d files are included", file, maxProfileFiles)
	}
	data, err := p.readFile(file)
	if err != nil {
		return err
	}
	var at position
	number := 0
	for line := range strings.Lines(string(data)) {
		number++
		if directive := includeLine.FindStringSubmatch(line); directive != nil {
			if err := p.include(directive[1], strings.TrimSpace(directive[2]), filepath.Dir(file)); err != nil {
				return err
			}
			continue
		}
		r, found, err := at.parseLine(strings.TrimSpace(line))
		if err != nil {
			return fmt.Errorf("%s:%d: %w", file, number, err)
		}
		if found {
			if err := text.CheckLine([]byte(r.group + r.name + r.value)); err != nil {
				return fmt.Errorf("%s:%d: the line %w", file, number, err)
			}
			r.place = fmt.Sprintf("%s:%d", file, number)
			p.relations = append(p.relations, r)
		}
	}
	return nil
}

var (
	includeLine = regexp.MustCompile(`^\s*(include|includedir)\s+([^=\s].*)`)
	// includedName matches the files of an includedir that count. It leaves out the backups of editors and packages.
	includedName = regexp.MustCompile(`^([\w-]+|[^.].*\.conf)$`)
)

// include follows a directive. A missing file is no error: a krb5.conf is often copied into a container by itself.
func (p *profile) include(directive, name, base string) (err error) {
	if !filepath.IsAbs(name) {
		name = filepath.Join(base, name)
	}
	var entries []os.DirEntry
	if directive == "include" {
		err = p.read(name)
	} else {
		entries, err = p.readDir(name)
	}
	for _, e := range entries {
		if err == nil && !e.IsDir() && includedName.MatchString(e.Name()) {
			err = p.include("include", e.Name(), name)
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		p.missing, err = append(p.missing, name), nil
	}
	return err
}

// position is where the parser is in one file.
type position struct {
	section string
	group   string // the name of the outermost open braces
	depth   int    // of braces
	last    string // the name of the last relation, whose { may be on the next line
}

// parseLine reads a line without its outer blanks. It returns no relation from braces within braces.
func (at *position) parseLine(line string) (r relation, found bool, err error) {
	switch {
	case line == "" || line[0] == '#' || line[0] == ';':
	case line[0] == '[':
		name, _, closed := strings.Cut(line[1:], "]")
		if !closed {
			return r, false, errors.New("the name of the section has no closing ]")
		}
		*at = position{section: strings.ToLower(strings.TrimSpace(name))}
	case at.section != "libdefaults" && at.section != "realms" && at.section != "domain_realm": // of other programs
	case line[0] == '{':
		at.open(at.last)
	case line[0] == '}':
		at.depth--
		if at.depth < 0 {
			return r, false, errors.New("this } has no {")
		}
		if at.depth == 0 {
			at.group = ""
		}
	default:
		name, value, ok := strings.Cut(line, "=")
		if !ok {
			return r, false, errors.New("expected NAME = VALUE")
		}
		at.last, value = strings.Trim(name, " \t*"), plainValue(value)
		if value == "{" {
			at.open(at.last)
		} else if value != "" && at.depth <= 1 {
			r = relation{section: at.section, group: at.group, name: strings.ToLower(at.last), value: value}
			return r, true, nil
		}
	}
	return r, false, nil
}

func (at *position) open(name string) {
	at.depth++
	if at.depth == 1 {
		at.group = name
	}
}

// plainValue removes blanks, quotes and a comment at the end.
func plainValue(value string) string {
	value = strings.TrimSpace(value)
	if quoted, ok := strings.CutPrefix(value, `"`); ok {
		value, _, _ = strings.Cut(quoted, `"`)
	} else if end := strings.IndexAny(value, "#;"); end >= 0 {
		value = value[:end]
	}
	return strings.TrimSpace(value)
}
