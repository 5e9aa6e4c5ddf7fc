package protobuf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Local has the messages of files on this machine, for records that name no schema. It is safe for concurrent use.
//
// Real trees have unfinished files, copies, and imports that only buf can fetch. So each file is compiled alone, and
// only what a named message needs can be an error: the types of its fields, and the files that declare them.
type Local struct {
	units    map[string]*unit                  // the given files and their imports, by name
	declared map[protoreflect.FullName][]*unit // the files of each message
	linked   linker.Files
	problem  error    // the first file that is missing or cannot be read
	checked  sync.Map // from a key of declared to its checkedMessage
}

// ReadLocal compiles .proto files, the .proto files below directories, and descriptor sets. Imports are looked up in
// importDirs first. It fails for a path that cannot be read, and if errors leave no message.
func ReadLocal(paths, importDirs []string) (*Local, error) {
	files, err := newLocalFiles(paths, importDirs)
	if err != nil {
		return nil, err
	}
	c := localCompiler{files: files, units: map[string]*unit{}}
	for _, name := range files.given {
		c.unit(name)
	}

	l := &Local{units: c.units, declared: map[protoreflect.FullName][]*unit{}, problem: files.unreadable}
	var missingImport error
	hasMessage := false
	for _, u := range c.finished {
		l.problem = cmp.Or(l.problem, u.err)
		for _, failed := range u.failedImports {
			missingImport = cmp.Or(missingImport, failed.err)
		}
		for _, name := range u.messages {
			l.declared[name] = append(l.declared[name], u)
		}
		if u.err == nil {
			l.linked = append(l.linked, u.file)
		}
		hasMessage = hasMessage || (len(u.messages) > 0 && !isStandard(u.name))
	}
	c.compileRivals() // only now: their messages are not among the given ones
	l.problem = cmp.Or(l.problem, missingImport)
	if len(files.given) == 1 { // no other file can have the message
		err = c.unit(files.given[0]).err
	}
	if !hasMessage {
		err = l.problem
	}
	if err != nil {
		return nil, err
	}
	return l, nil
}

// Message returns the message with this name, which may lack its package. An error lists the candidates.
func (l *Local) Message(name string) (*Message, error) {
	full, err := l.fullName(strings.TrimPrefix(name, "."))
	if err != nil {
		return nil, err
	}
	m, err := l.usable(full)
	if err != nil {
		return nil, err
	}
	return &Message{types: localTypes{l.linked.AsResolver(), l}, descriptor: m, forReading: rebuild(m.ParentFile()).message(m)}, nil
}

func (l *Local) fullName(name string) (protoreflect.FullName, error) {
	if full := protoreflect.FullName(name); l.declared[full] != nil {
		return full, nil
	}
	var found []protoreflect.FullName
	for full := range l.declared {
		if strings.HasSuffix(string(full), "."+name) {
			found = append(found, full)
		}
	}
	slices.Sort(found)

	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return "", fmt.Errorf("%q fits several messages: write one of %s", name, listed(found))
	}
	err := fmt.Errorf("there is no message %q: the files have %s", name, l.Candidates(name))
	if l.problem != nil {
		err = fmt.Errorf("%w. Not all files could be read: %w", err, l.problem)
	}
	return "", err
}

// Candidates lists the messages for an error. Those that are like name come first, and Google's own come last.
func (l *Local) Candidates(name string) string {
	short := strings.ToLower(name[strings.LastIndexByte(name, '.')+1:])
	rank := func(m protoreflect.FullName) int {
		own := strings.ToLower(string(m.Name()))
		switch {
		case strings.HasPrefix(string(m), "google."):
			return 3
		case own == short:
			return 0
		case strings.Contains(own, short), strings.Contains(short, own):
			return 1
		}
		return 2
	}
	return listed(slices.SortedFunc(maps.Keys(l.declared), func(a, b protoreflect.FullName) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a, b))
	}))
}

func listed(messages []protoreflect.FullName) string {
	const most = 20
	var names []string
	for _, m := range messages[:min(most, len(messages))] {
		names = append(names, string(m))
	}
	if len(messages) > most {
		names = append(names, fmt.Sprintf("and %d more", len(messages)-most))
	}
	return cmp.Or(strings.Join(names, ", "), "no message")
}
