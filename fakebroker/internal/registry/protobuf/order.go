package protobuf

import "google.golang.org/protobuf/reflect/protoreflect"

// OrderVaries reports whether libraries write the message's fields in different orders. Go writes the field of a oneof
// last, while Java and Python write each field at its number. The entries of a map have no fixed order at all.
func (v *Message) OrderVaries() bool {
	return orderVaries(v.descriptor, map[protoreflect.FullName]bool{})
}

func orderVaries(m protoreflect.MessageDescriptor, seen map[protoreflect.FullName]bool) bool {
	if seen[m.FullName()] {
		return false
	}
	seen[m.FullName()] = true

	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		if f.IsMap() || isWrittenLate(f) {
			return true
		}
		if f.Message() != nil && orderVaries(f.Message(), seen) {
			return true
		}
	}
	return false
}

// isWrittenLate reports whether a field is in a oneof, and a field outside of it has a higher number.
func isWrittenLate(f protoreflect.FieldDescriptor) bool {
	oneof := f.ContainingOneof()
	if oneof == nil || oneof.IsSynthetic() {
		return false
	}
	all := f.ContainingMessage().Fields()
	for i := range all.Len() {
		if other := all.Get(i); other.Number() > f.Number() && other.ContainingOneof() != oneof {
			return true
		}
	}
	return false
}
