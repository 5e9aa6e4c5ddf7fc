package protobuf

import (
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// rebuilt has a file and its imports in the descriptors of Go's library. The compiler's own work out a field's features
// at each use, which doubles the time to read a record.
type rebuilt struct {
	files protoregistry.Files
	tried map[string]bool // by path
}

func rebuild(file protoreflect.FileDescriptor) *rebuilt {
	r := &rebuilt{tried: map[string]bool{}}
	r.add(file)
	return r
}

// add leaves out a file that the library refuses, such as one with a message set, and so the files that import it.
func (r *rebuilt) add(file protoreflect.FileDescriptor) {
	if r.tried[file.Path()] {
		return
	}
	r.tried[file.Path()] = true
	for i := range file.Imports().Len() {
		r.add(file.Imports().Get(i).FileDescriptor)
	}
	if same, err := protodesc.NewFile(protodesc.ToFileDescriptorProto(file), &r.files); err == nil {
		_ = r.files.RegisterFile(same) // the compiler has refused a name that is defined twice
	}
}

// message returns the rebuilt form of a message, or else the message itself.
func (r *rebuilt) message(d protoreflect.MessageDescriptor) protoreflect.MessageDescriptor {
	found, _ := r.files.FindDescriptorByName(d.FullName())
	if same, ok := found.(protoreflect.MessageDescriptor); ok {
		return same
	}
	return d
}
