package commits

import "strings"

// NotePrefix begins the metadata that the inbox keeps beside an offset. The consumer does not read the rest. Like a list of
// SetAside, a note is left out if the broker has no room for it.
const NotePrefix = "ottla.inbox"

// NoteIn returns the metadata if it is a note, and otherwise "".
func NoteIn(metadata string) string {
	if strings.HasPrefix(metadata, NotePrefix) {
		return metadata
	}
	return ""
}

// WithNote returns the offset with a note of at most room bytes, unless it has other metadata.
func WithNote(o Offset, note string, room int) Offset {
	if o.Metadata == "" && len(note) <= room {
		o.Metadata = note
	}
	return o
}
