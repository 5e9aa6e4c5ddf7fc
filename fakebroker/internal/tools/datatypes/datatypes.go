// Package datatypes has the types that a user names for keys and values without a schema registry: Protobuf messages of
// local files, and the numbers of Java's serializers. The command and the console turn them into JSON and back.
package datatypes

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
)

// Type converts a key or a value to JSON and back. It is safe for concurrent use. A *seam.Frame is one.
type Type interface {
	// String returns a name such as "shop.Order, Protobuf".
	String() string
	// Type returns the name that the user can write for it.
	Type() string
	Read(data []byte) (seam.Reading, error)
	Encode(json []byte) ([]byte, error)
}

// Bytes is the name for data that has no type. With it, a flag takes back the type of a profile.
const Bytes = "bytes"

// Place is the key or the value of a topic's records.
type Place struct {
	Topic string // "" stands for all topics that have no Place of their own
	Side  schemajson.Side
}

// Names is what a user has written.
type Names struct {
	Files, ImportDirs []string // as for seam.ReadProtoFiles
	Types             map[Place]string
}

// Set has the types of topics. A nil Set has none. It never changes.
type Set struct {
	names Names
	types map[Place]Type // nil for Bytes
}

// UseInConsole gives a set to a *console.Console that serves no request yet. Package console sets it.
var UseInConsole func(console any, types *Set)

// Load finds the types. It reads the files only if a type is a message.
func (n Names) Load() (*Set, error) {
	s := &Set{n, map[Place]Type{}}
	var files *seam.ProtoFiles
	for _, place := range slices.SortedFunc(maps.Keys(n.Types), comparePlaces) {
		name := n.Types[place]
		t, isBuiltIn := builtIn(name, len(n.Files) > 0)
		if isBuiltIn {
			s.types[place] = t
			continue
		}
		if len(n.Files) == 0 {
			return nil, fmt.Errorf("%v: %q is none of int32, int64, float, double and bytes. "+
				"For a Protobuf message, name its file with --proto", place, name)
		}

		var err error
		if files == nil {
			files, err = seam.ReadProtoFiles(n.Files, n.ImportDirs)
		}
		if err != nil {
			return nil, err
		}
		frame, err := files.Frame(name)
		if err != nil {
			return nil, fmt.Errorf("%v: %w", place, err)
		}
		s.types[place] = message{frame}
	}
	return s, nil
}

// builtIn returns the type of a name that is no message. Beside files, a name such as Long may be one.
func builtIn(name string, hasFiles bool) (_ Type, ok bool) {
	if !hasFiles {
		name = strings.ToLower(name)
	}
	if n, ok := numbers[name]; ok {
		return n, true
	}
	return nil, name == Bytes
}

func comparePlaces(a, b Place) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Side, b.Side))
}

func (p Place) String() string {
	if p.Topic == "" {
		return fmt.Sprintf("the %s type", p.Side)
	}
	return fmt.Sprintf("the %s type of %s", p.Side, p.Topic)
}

// Of returns the type of a topic's keys or values, or nil.
func (s *Set) Of(topic string, side schemajson.Side) Type { return s.OfDeadLetter(topic, "", side) }

// OfDeadLetter is Of for a record that came from the topic source. It has that topic's type, unless its own has one.
func (s *Set) OfDeadLetter(topic, source string, side schemajson.Side) Type {
	if s == nil {
		return nil
	}
	for _, name := range []string{topic, source, ""} {
		if t, ok := s.types[Place{name, side}]; ok {
			return t
		}
	}
	return nil
}

// Flags returns the words of a command line that give a topic its types. source is as for OfDeadLetter, or empty.
func (s *Set) Flags(topic, source string) (words []string) {
	needsFiles := false
	for _, side := range []schemajson.Side{schemajson.Key, schemajson.Value} {
		if t := s.OfDeadLetter(topic, source, side); t != nil {
			_, isMessage := t.(message)
			needsFiles = needsFiles || isMessage
			words = append(words, "--"+string(side)+"-type", t.Type())
		}
	}
	if !needsFiles {
		return words
	}
	for _, file := range s.names.Files {
		words = append(words, "--proto", file)
	}
	for _, dir := range s.names.ImportDirs {
		words = append(words, "--proto-path", dir)
	}
	return words
}

// message is a Protobuf message.
type message struct{ *seam.Frame }

// Read implements Type.
func (m message) Read(data []byte) (seam.Reading, error) {
	read, err := m.Frame.Read(data)
	if err != nil && len(data) > 5 && data[0] == 0 { // no field has the number 0
		err = fmt.Errorf("%w; they may begin with the schema id of a registry", err)
	}
	return read, err
}

// OrderVaries is seam.Frame.OrderVaries for any type, or nil.
func OrderVaries(t Type) bool {
	frame, ok := t.(interface{ OrderVaries() bool })
	return ok && frame.OrderVaries()
}

// IsNamed reports whether a type is one that a user can name, and no schema of a registry.
func IsNamed(t Type) bool {
	_, ofRegistry := t.(*seam.Frame)
	return t != nil && !ofRegistry
}
