package printer

import (
	"strings"

	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// names holds the full names of all symbols that a file can see. It finds the text that refers to a symbol from a scope.
type names map[string]symbolKind

type symbolKind int

const (
	leaf      symbolKind = iota + 1 // a field, oneof, enum value, extension or method
	service                         // it has symbols below it, and is no type
	container                       // a package, message or enum
)

// statementWords begin a statement in a message, so the type of a field without a label cannot begin with one.
var statementWords = []string{"message", "enum", "oneof", "option", "reserved", "extensions", "extend", "optional",
	"required", "repeated"}

// add adds the symbols of a file and of its imports.
func (n names) add(f protoreflect.FileDescriptor, seen map[string]bool) {
	if seen[f.Path()] {
		return
	}
	seen[f.Path()] = true
	_ = walk.Descriptors(f, func(d protoreflect.Descriptor) error { // fails only if this function does
		switch d.(type) {
		case protoreflect.MessageDescriptor, protoreflect.EnumDescriptor:
			n[string(d.FullName())] = container
		case protoreflect.ServiceDescriptor:
			n[string(d.FullName())] = service
		default:
			n[string(d.FullName())] = leaf
		}
		return nil
	})
	for package_ := string(f.Package()); package_ != ""; package_ = parent(package_) {
		n[package_] = container
	}
	for i := range f.Imports().Len() {
		n.add(f.Imports().Get(i).FileDescriptor, seen)
	}
}

// option returns the name of a custom option inside a scope. That is its full name, with a leading dot if a symbol of
// the scope would capture its first part: in the package shop.confluent, "confluent.field_meta" means something else.
func (n names) option(full, scope string) string {
	first, _, compound := strings.Cut(full, ".")
	for ; scope != ""; scope = parent(scope) {
		if kind := n[join(scope, first)]; kind > leaf || (kind == leaf && !compound) {
			return "." + full
		}
	}
	return full
}

func parent(name string) string {
	return name[:max(strings.LastIndexByte(name, '.'), 0)]
}

// short returns the shortest name that refers to a type from inside a scope.
func (n names) short(full, scope, package_ string) string {
	full = strings.TrimPrefix(full, ".")
	if rest, ours := strings.CutPrefix(full, package_+"."); ours || package_ == "" {
		for at := len(rest); at > 0; {
			at = max(strings.LastIndexByte(rest[:at], '.'), 0)
			if name := strings.TrimPrefix(rest[at:], "."); n.means(name, scope, full) {
				return name
			}
		}
	} else if n.means(full, scope, full) {
		return full
	}
	return "." + full
}

// means reports whether name resolves to the type full inside a scope. The innermost scope that has the name's first
// part decides.
func (n names) means(name, scope, full string) bool {
	first, rest, compound := strings.Cut(name, ".")
	for {
		if found := join(scope, first); n[found] == container || (n[found] == service && compound) {
			return join(found, rest) == full
		}
		if scope == "" {
			return false
		}
		scope = parent(scope)
	}
}

var scalars = []string{"double", "float", "int32", "int64", "uint32", "uint64", "sint32", "sint64",
	"fixed32", "fixed64", "sfixed32", "sfixed64", "bool", "string", "bytes"}
