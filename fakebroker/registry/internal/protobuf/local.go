package protobuf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Local has the messages of files on this machine, for records that name no schema.
type Local struct {
	types    linker.Resolver
	messages []protoreflect.MessageDescriptor // of the given files and their imports
}

// ReadLocal compiles .proto files, the .proto files below directories, and descriptor sets. Imports are looked up in
// importDirs first.
func ReadLocal(paths, importDirs []string) (*Local, error) {
	files, err := newLocalFiles(paths, importDirs)
	if err != nil {
		return nil, err
	}
	linked, err := (&resolver{local: files}).compile(files.given...)
	if err != nil { // as in Parse
		linked, err = (&resolver{local: files, optionsAsText: true}).compile(files.given...)
	}
	if err != nil {
		return nil, files.explain(err)
	}

	all := withImports(linked)
	l := &Local{types: all.AsResolver()}
	for _, f := range all {
		l.add(f.Messages())
	}
	return l, nil
}

func (l *Local) add(messages protoreflect.MessageDescriptors) {
	for i := range messages.Len() {
		if m := messages.Get(i); !m.IsMapEntry() {
			l.messages = append(l.messages, m)
			l.add(m.Messages())
		}
	}
}

// fileError is a final error of one file. The compiler would give it the position of the import that names the file.
type fileError struct{ error }

// explain rewrites a compiler error into the form "FILE: line N, column N: ...".
func (f *localFiles) explain(err error) error {
	if final, ok := errors.AsType[fileError](err); ok {
		return final.error
	}
	at, ok := errors.AsType[reporter.ErrorWithPos](err)
	if !ok {
		return err
	}
	pos := at.GetPosition()
	switch {
	case edition2024().MatchString(f.text(pos.Filename)):
		return fmt.Errorf("%s: %w", pos.Filename, errEdition2024)
	case pos.Line == 0:
		return fmt.Errorf("%s: %w", pos.Filename, at.Unwrap())
	}
	return fmt.Errorf("%s: line %d, column %d: %.500v", pos.Filename, pos.Line, pos.Col, at.Unwrap())
}

// Message returns the message with this name, which may lack its package. An error lists the candidates.
func (l *Local) Message(name string) (*Message, error) {
	name = strings.TrimPrefix(name, ".")
	var found []protoreflect.MessageDescriptor
	for _, m := range l.messages {
		if string(m.FullName()) == name {
			return &Message{types: l.types, descriptor: m}, nil
		}
		if strings.HasSuffix(string(m.FullName()), "."+name) {
			found = append(found, m)
		}
	}

	switch len(found) {
	case 0:
		return nil, fmt.Errorf("there is no message %q: the files have %s", name, l.Candidates(name))
	case 1:
		return &Message{types: l.types, descriptor: found[0]}, nil
	}
	return nil, fmt.Errorf("%q fits several messages: write one of %s", name, listed(found))
}

// Candidates lists the messages for an error. Those that are like name come first, and Google's own come last.
func (l *Local) Candidates(name string) string {
	short := strings.ToLower(name[strings.LastIndexByte(name, '.')+1:])
	rank := func(m protoreflect.MessageDescriptor) int {
		own := strings.ToLower(string(m.Name()))
		switch {
		case strings.HasPrefix(string(m.FullName()), "google."):
			return 3
		case own == short:
			return 0
		case strings.Contains(own, short), strings.Contains(short, own):
			return 1
		}
		return 2
	}
	return listed(slices.SortedFunc(slices.Values(l.messages), func(a, b protoreflect.MessageDescriptor) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.FullName(), b.FullName()))
	}))
}

func listed(messages []protoreflect.MessageDescriptor) string {
	const most = 20
	var names []string
	for _, m := range messages[:min(most, len(messages))] {
		names = append(names, string(m.FullName()))
	}
	if len(messages) > most {
		names = append(names, fmt.Sprintf("and %d more", len(messages)-most))
	}
	return cmp.Or(strings.Join(names, ", "), "no message")
}
