package schemas

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/registry/seam"
)

// registryCheckCmd asks about files.
type registryCheckCmd struct {
	registryAddress
	File      []string          `arg:"" help:"Files with schemas: .avsc, .json or .proto. A file is for the subject with its name, such as orders-value.avsc."`
	Subject   string            `short:"s" help:"The subject, if there is one file with another name."`
	Reference map[string]string `placeholder:"NAME=SUBJECT:VERSION" mapsep:"none" help:"A schema that the file refers to (may be repeated)."`
}

var schemaTypes = map[string]string{".avsc": "AVRO", ".json": "JSON", ".proto": "PROTOBUF"}

// Run prints a line for each file. It fails if the registry would refuse one.
func (c *registryCheckCmd) Run(ctx context.Context, io cli.Streams) error {
	if c.Subject != "" && len(c.File) > 1 {
		return cli.UsageError(errors.New("--subject is for one file"))
	}
	var references []seam.Reference
	for name, to := range c.Reference {
		i := strings.LastIndexByte(to, ':')
		version, err := strconv.Atoi(to[i+1:])
		if i < 1 || err != nil {
			return cli.UsageError(fmt.Errorf("--reference %s=%s: expected NAME=SUBJECT:VERSION", name, to))
		}
		references = append(references, seam.Reference{Name: name, Subject: to[:i], Version: version})
	}
	refused := 0
	for _, file := range c.File {
		kind := schemaTypes[filepath.Ext(file)]
		if kind == "" {
			return cli.UsageError(fmt.Errorf("%s: the name of a schema ends with .avsc, .json or .proto", file))
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		subject := c.Subject
		if subject == "" {
			subject = strings.TrimSuffix(filepath.Base(file), filepath.Ext(file))
		}
		var problems []string
		err = c.ask(func(r *seam.Client) (err error) {
			problems, err = r.Check(ctx, subject, seam.Version{Type: kind, Schema: string(text), References: references})
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		if len(problems) == 0 {
			fmt.Fprintf(io.Out, "ok      %s: %s accepts it\n", file, subject)
			continue
		}
		refused++
		fmt.Fprintf(io.Out, "REFUSED %s: %s\n        %s\n", file, subject, strings.Join(problems, "\n        "))
	}
	if refused > 0 {
		return fmt.Errorf("the registry would refuse %d of %d schemas", refused, len(c.File))
	}
	return nil
}
