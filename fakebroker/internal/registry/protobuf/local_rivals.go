package protobuf

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// rival is a file that an import may mean instead of the one that it was compiled with. That is an error only for
// a message that would differ with it.
type rival struct {
	importer, imported string // imported is empty if the importer sees both files, through two imports
	chosen, other      string
}

// doubt is a field whose type a rival declares too.
type doubt struct {
	*rival
	field       protoreflect.Name
	alternative protoreflect.FullName // its type with the rival
}

// usableTypes returns the function with which localFiles.choose learns what an import of d could get from a file.
// No project declares a type twice, so a type that another import declares is not needed from this one.
func (f *localFiles) usableTypes(importer string, d *descriptorpb.FileDescriptorProto, imported string, isPublic bool) func(string) []string {
	elsewhere := sync.OnceValue(func() typeSet { return f.typesBeside(importer, imported, d.GetDependency()) })
	return func(file string) (names []string) {
		types := maps.Clone(f.typesOf(file))
		maps.DeleteFunc(types, func(name protoreflect.FullName, _ bool) bool { return elsewhere()[name] })
		_ = walk.DescriptorProtos(d, func(_ protoreflect.FullName, element proto.Message) error { // as in messagesOf
			field, _ := element.(*descriptorpb.FieldDescriptorProto)
			for _, name := range []string{field.GetTypeName(), field.GetExtendee()} {
				if name != "" && types.resolve(protoreflect.FullName(d.GetPackage()), name) != "" {
					names = append(names, name)
				}
			}
			return nil
		})
		if isPublic && len(types) > 0 { // the importers of d may need any of them
			names = append(names, "*")
		}
		return names
	}
}

// noteDoubts notes the rivals that would give a field its type. The field has the type as it is written.
func (s fileScope) noteDoubts(message protoreflect.FullName, f *descriptorpb.FieldDescriptorProto, found protoreflect.FullName) {
	for _, r := range s.unit.rivals {
		alternative := s.files.typesOf(r.other).resolve(message, f.GetTypeName())
		if alternative != "" && s.files.typesOf(r.chosen)[found] {
			s.unit.doubts[message] = append(s.unit.doubts[message], doubt{r, protoreflect.Name(f.GetName()), alternative})
		}
	}

	var first string
	for _, file := range s.imports {
		if s.own[found] != 0 || file.FindDescriptorByName(found) == nil {
			continue
		}
		if first == "" {
			first = file.Path()
			continue
		}
		r := &rival{importer: s.unit.name, chosen: first, other: file.Path()}
		s.unit.doubts[message] = append(s.unit.doubts[message], doubt{r, protoreflect.Name(f.GetName()), found})
	}
}

// settle returns an error unless a field of m has the same type with both files.
func (n needs) settle(m protoreflect.MessageDescriptor, d doubt) (err error) {
	f := m.Fields().ByName(d.field)
	if f == nil { // it is an extension
		return nil
	}
	if n.settled[d] { // the type is recursive
		return nil
	}
	n.settled[d] = true
	defer func() { n.settled[d] = err == nil }()

	var chosen protoreflect.Descriptor = f.Message()
	if f.Enum() != nil {
		chosen = f.Enum()
	}
	shape, err := n.shapeOf(chosen)
	if err != nil {
		return err
	}
	differs := func(other protoreflect.Descriptor) bool {
		otherShape, err := n.shapeOf(other)
		return err != nil || other.FullName() != chosen.FullName() || !maps.Equal(shape, otherShape)
	}
	if others := n.local.versions(d.other, d.alternative); others != nil && !slices.ContainsFunc(others, differs) {
		return nil
	}
	if d.imported == "" {
		return fmt.Errorf("%s imports two versions of %s, so its file may be %s or %s, which differ: remove one version, "+
			"or give --proto only the file of the message, and name the root of its imports with --proto-path",
			d.importer, chosen.FullName(), d.chosen, d.other)
	}
	return fmt.Errorf("%s imports %q, which may be %s or %s, and they differ in %s: "+
		"give --proto only the file of the message, and name the root of its imports with --proto-path",
		d.importer, d.imported, d.chosen, d.other, chosen.FullName())
}

func (n needs) shapeOf(d protoreflect.Descriptor) (map[string]bool, error) {
	alone := n.local.newNeeds()
	alone.settled = n.settled
	if e, ok := d.(protoreflect.EnumDescriptor); ok {
		alone.addEnum(e)
		return alone.shape, nil
	}
	m, _ := d.(protoreflect.MessageDescriptor)
	return alone.shape, alone.add(m)
}

// versions returns each type of a name that the importers of a file may see, also through the rivals of its public
// imports. It returns nil if one of these files does not compile.
func (l *Local) versions(file string, name protoreflect.FullName) (all []protoreflect.Descriptor) {
	files := []string{file}
	for i := 0; i < len(files); i++ { // the list grows
		u := l.units[files[i]]
		if u.file == nil {
			return nil
		}
		for _, visible := range slices.Concat(linker.Files{u.file}, u.public) {
			if d := visible.FindDescriptorByName(name); d != nil {
				all = append(all, d)
			}
		}
		for _, r := range u.publicRivals {
			files = union(files, []string{r.other})
		}
	}
	return all
}

// compileRivals compiles the rivals of all files, and theirs.
func (c *localCompiler) compileRivals() {
	for i := 0; i < len(c.finished); i++ { // the list grows
		for _, r := range c.finished[i].rivals {
			c.unit(r.other)
		}
	}
}
