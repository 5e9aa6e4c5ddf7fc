package schemas

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// schemaFiles are the arguments of the commands that send schemas.
type schemaFiles struct {
	File      []string          `arg:"" help:"Schema files: .avsc or .avro, .json, .proto. The name of a file is its subject, as in orders-value.avsc. - is standard input."`
	Subject   string            `short:"s" help:"The subject, for one file with another name."`
	Type      string            `placeholder:"TYPE" help:"The type of the schemas: avro, json or protobuf. Default: from the end of the file's name."`
	Reference map[string]string `placeholder:"NAME=SUBJECT:VERSION" mapsep:"none" help:"A registered schema that the file refers to (may be repeated)."`
}

// schemaFile is a file with its subject and its schema.
type schemaFile struct {
	name string
	serde.Schema
}

// explain adds the file's name to an error of the registry, and the flag for what the registry calls references.
func (f schemaFile) explain(err error) error {
	if strings.Contains(err.Error(), "references") {
		return fmt.Errorf("%s: %w\nottla: register each file that it uses first, and name it with "+
			"--reference NAME=SUBJECT:VERSION, as in --reference money.proto=money:latest", f.name, err)
	}
	return fmt.Errorf("%s: %w", f.name, err)
}

var schemaTypes = map[string]serde.Type{".avsc": serde.Avro, ".avro": serde.Avro, ".json": serde.JSON, ".proto": serde.Protobuf}

// read reads all files first, so that nothing is registered if one cannot be read.
func (f *schemaFiles) read(io cli.Streams) (all []schemaFile, err error) {
	if f.Subject != "" && len(f.File) > 1 {
		return nil, cli.Usagef("--subject is for one file")
	}
	references, err := f.references()
	if err != nil {
		return nil, cli.UsageError(err)
	}
	for _, name := range f.File {
		subject, kind, err := f.subjectAndType(name)
		if err != nil {
			return nil, cli.UsageError(err)
		}
		schema, err := readSchema(name, io)
		if err != nil {
			return nil, err
		}
		if f.Type == "" && kind == serde.JSON && isAvro(schema) {
			kind = serde.Avro
		}
		all = append(all, schemaFile{name, serde.Schema{Subject: subject, Type: kind, Text: schema, References: references}})
	}
	return all, nil
}

// references returns the references sorted by name. Their order is a part of the schema's identity.
func (f *schemaFiles) references() (all []serde.Reference, err error) {
	for _, name := range slices.Sorted(maps.Keys(f.Reference)) {
		to := f.Reference[name]
		colon := strings.LastIndexByte(to, ':')
		version, err := parseVersion(to[colon+1:])
		if colon < 1 || err != nil {
			return nil, fmt.Errorf("--reference %s=%s: expected NAME=SUBJECT:VERSION", name, to)
		}
		all = append(all, serde.Reference{Name: name, Subject: to[:colon], Version: version})
	}
	return all, nil
}

func parseVersion(s string) (int, error) {
	if strings.EqualFold(s, "latest") {
		return serde.Latest, nil
	}
	n, err := when.Int(s, 32)
	if err != nil || (n < 1 && n != serde.Latest) {
		return 0, fmt.Errorf("%q is not a version: expected a number from 1, or latest", s)
	}
	return int(n), nil
}

func (f *schemaFiles) subjectAndType(name string) (subject string, kind serde.Type, err error) {
	extension := filepath.Ext(name)
	kind = schemaTypes[strings.ToLower(extension)]
	if f.Type != "" {
		word, err := cli.OneOf("--type", f.Type, []string{"avro", "json", "protobuf"})
		if err != nil {
			return "", "", err
		}
		kind = serde.Type(strings.ToUpper(word))
	}
	switch {
	case name == "-" && (f.Subject == "" || kind == ""):
		return "", "", errors.New("a schema on standard input needs --subject and --type")
	case kind == "":
		return "", "", fmt.Errorf("%s: the name of a schema ends with .avsc, .avro, .json or .proto; otherwise add --type", name)
	}
	subject = strings.TrimSuffix(filepath.Base(name), extension)
	// In orders-value.schema.json, "schema" belongs to the extension. In shop.schema.json it may be either.
	if stem := strings.TrimSuffix(subject, filepath.Ext(subject)); strings.HasSuffix(stem, "-value") || strings.HasSuffix(stem, "-key") {
		if slices.Contains([]string{".schema", ".avsc", ".avro"}, strings.ToLower(filepath.Ext(subject))) {
			subject = stem
		}
	}
	return cmp.Or(f.Subject, subject), kind, nil
}

func readSchema(name string, io cli.Streams) (string, error) {
	b, err := cli.ReadText(name, io.In)
	switch {
	case err != nil && strings.EqualFold(filepath.Ext(name), ".avro"):
		return "", fmt.Errorf("%w: if this is an Avro data file, save its schema with 'avro-tools getschema'", err)
	case err != nil:
		return "", err
	case len(bytes.TrimSpace(b)) == 0: // an empty schema would register the last version again
		return "", fmt.Errorf("%s is empty", name)
	}
	return string(b), nil
}

// isAvro recognizes an Avro schema in a .json file by a type that JSON Schema does not have.
func isAvro(schema string) bool {
	var top struct{ Type string }
	return json.Unmarshal([]byte(schema), &top) == nil && slices.Contains([]string{"record", "enum", "fixed"}, top.Type)
}
