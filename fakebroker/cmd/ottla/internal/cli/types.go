package cli

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/wire"
)

// TypeFlags name the types of keys and values that have no schema in a registry.
type TypeFlags struct {
	ValueType []string `group:"Data without a registry" sep:"none" placeholder:"[TOPIC=]TYPE" help:"Values are of this type, and are shown and typed as JSON: a Protobuf message of --proto, or Java's int32, int64, float or double. bytes means no type (may be repeated)."`
	KeyType   []string `group:"Data without a registry" sep:"none" placeholder:"[TOPIC=]TYPE" help:"Like --value-type, for keys."`
	Proto     []string `group:"Data without a registry" sep:"none" placeholder:"PATH" help:"A .proto file, a directory of them, or a descriptor set of protoc or buf (may be repeated)."`
	ProtoPath []string `group:"Data without a registry" sep:"none" short:"I" aliases:"proto_path" placeholder:"DIR" help:"Look for imports here, before the directory of the importing file and its parents (may be repeated)."`
}

// The properties in which a profile keeps TypeFlags. Paths are lists, as in the variable PATH.
const (
	protoKey     = "ottla.proto"
	protoPathKey = "ottla.proto.path"
)

var typeSides = []schemajson.Side{schemajson.Key, schemajson.Value}

// typeKeyPrefix is followed by a topic.
func typeKeyPrefix(side schemajson.Side) string { return "ottla." + string(side) + ".type." }

func placeOfKey(key string) (_ datatypes.Place, ok bool) {
	for _, side := range typeSides {
		if topic, ok := strings.CutPrefix(key, typeKeyPrefix(side)); ok && topic != "" {
			return datatypes.Place{Topic: topic, Side: side}, true
		}
	}
	return datatypes.Place{}, false
}

// IsTypeKey reports whether a property is about the types of records. No client knows it, and it holds no secret.
func IsTypeKey(key string) bool {
	_, isType := placeOfKey(key)
	return isType || key == protoKey || key == protoPathKey
}

// names returns what the flags say.
func (f *TypeFlags) names() (datatypes.Names, error) {
	n := datatypes.Names{Files: f.Proto, ImportDirs: f.ProtoPath, Types: map[datatypes.Place]string{}}
	for i, values := range [][]string{f.KeyType, f.ValueType} {
		for _, value := range values {
			topic, name, hasTopic := strings.Cut(value, "=")
			if !hasTopic {
				topic, name = "", value
			}
			place := datatypes.Place{Topic: strings.TrimSpace(topic), Side: typeSides[i]}
			name = strings.TrimSpace(name)
			if name == "" || (hasTopic && !wire.ValidTopicName(place.Topic)) {
				return n, fmt.Errorf("--%s-type %s: expected TYPE or TOPIC=TYPE, such as orders=shop.Order", place.Side, value)
			}
			if earlier, ok := n.Types[place]; ok && earlier != name {
				return n, fmt.Errorf("%v is both %s and %s: write TOPIC=TYPE, once for each topic", place, earlier, name)
			}
			n.Types[place] = name
		}
	}
	return n, nil
}

// addSaved adds what properties say, unless the names say it already.
func addSaved(n *datatypes.Names, properties map[string]string) {
	if n.Files == nil { // two versions of a message would not compile together
		n.Files = pathList(properties[protoKey])
	}
	n.ImportDirs = slices.Concat(n.ImportDirs, pathList(properties[protoPathKey]))
	for key, name := range properties {
		place, isType := placeOfKey(key)
		named := n.Types[place] + n.Types[datatypes.Place{Side: place.Side}]
		name = strings.TrimSpace(name)
		if isType && named == "" && name != "" {
			n.Types[place] = name
		}
	}
}

func pathList(list string) (paths []string) {
	for _, path := range filepath.SplitList(list) {
		path = strings.TrimSpace(path)
		if path != "" {
			paths = append(paths, path)
		}
	}
	return paths
}

// LoadTypes returns the types of some topics, or without topics those of all. The flags win over the properties and
// the profile of the connection, which may be nil.
func (f *TypeFlags) LoadTypes(c *Connection, io Streams, topics ...string) (*datatypes.Set, error) {
	n, err := f.names()
	if err != nil {
		return nil, UsageError(err)
	}
	isOther := func(p datatypes.Place, _ string) bool {
		return topics != nil && p.Topic != "" && !slices.Contains(topics, p.Topic)
	}
	named := len(n.Types)
	maps.DeleteFunc(n.Types, isOther)
	if named > 0 && len(n.Types) == 0 {
		io.Notef("warning: --key-type and --value-type name only other topics than %s", strings.Join(topics, ", "))
	}

	if c != nil {
		sources, err := c.sources()
		if err != nil {
			return nil, UsageError(err)
		}
		for _, s := range sources {
			addSaved(&n, s.properties)
		}
		maps.DeleteFunc(n.Types, isOther)
	}
	if len(n.Types) == 0 && named == 0 && f.Proto != nil {
		return nil, UsageError(noTypeError(n))
	}
	types, err := n.Load()
	if err != nil && f.Proto == nil && n.Files != nil {
		err = fmt.Errorf("the .proto files of your profile or properties (%s): %w", protoKey, err)
	}
	if err != nil {
		return nil, UsageError(err)
	}
	return types, nil
}

func noTypeError(n datatypes.Names) error {
	files, err := seam.ReadProtoFiles(n.Files, n.ImportDirs)
	if err != nil {
		return err
	}
	return fmt.Errorf("--proto alone decodes nothing: name a message with --value-type or --key-type. The files have %v", files)
}

// SaveTypes writes the flags into the properties of a profile, and checks the result.
func (f *TypeFlags) SaveTypes(properties map[string]string) error {
	n, err := f.names()
	if err != nil {
		return err
	}
	for place, name := range n.Types {
		if place.Topic == "" {
			return fmt.Errorf("a profile has a type for each topic: write --%s-type TOPIC=%s", place.Side, name)
		}
		properties[typeKeyPrefix(place.Side)+place.Topic] = name
	}
	for key, paths := range map[string][]string{protoKey: n.Files, protoPathKey: n.ImportDirs} {
		if err := addPaths(properties, key, paths); err != nil {
			return err
		}
	}
	if len(n.Types)+len(n.Files)+len(n.ImportDirs) == 0 { // files that have moved must not stop other changes
		return nil
	}

	saved := datatypes.Names{Types: map[datatypes.Place]string{}}
	addSaved(&saved, properties)
	if saved.Files != nil { // also if no type needs them yet
		_, err = seam.ReadProtoFiles(saved.Files, saved.ImportDirs)
	}
	if err == nil {
		_, err = saved.Load()
	}
	if err != nil && pathList(properties[protoKey]) != nil && len(saved.Files) > len(n.Files) {
		err = fmt.Errorf("%w\nottla: --proto adds to the profile's files; with --unset %s, it replaces them", err, protoKey)
	}
	return err
}

// addPaths adds to a list. The paths become absolute, because a profile is used from any directory.
func addPaths(properties map[string]string, key string, paths []string) error {
	list := pathList(properties[key])
	for _, path := range paths {
		path, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		if strings.ContainsRune(path, filepath.ListSeparator) {
			return fmt.Errorf("a profile cannot keep the path %s, because it has a %q", path, filepath.ListSeparator)
		}
		if !slices.Contains(list, path) {
			list = append(list, path)
		}
		properties[key] = strings.Join(list, string(filepath.ListSeparator))
	}
	return nil
}
