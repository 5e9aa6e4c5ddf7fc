package serde

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// identify registers or looks up the program's schema. It also returns the registry's text, if the writer needs that.
func (s *untyped) identify(ctx context.Context, subject string) (stored, *format.Source, error) {
	if Type(s.format.Type) != Protobuf {
		found, err := s.submit(ctx, subject, Schema{Type: Type(s.format.Type), Text: s.format.Text, References: s.references})
		return found, nil, err
	}
	found, err := s.identifyFile(ctx, subject, s.format.File, map[string]int{})
	if err != nil || !s.format.NeedsStored {
		return found, nil, err
	}
	if found.Version == 0 { // the text is still the one that was sent
		found, err = s.registry.awaitVersion(ctx, found, s.query())
	}
	return found, &format.Source{Text: found.Text, Own: true, Options: s.options}, err
}

// submit registers a schema, or looks it up if registering is off.
func (s *untyped) submit(ctx context.Context, subject string, schema Schema) (stored, error) {
	if s.register {
		return s.registry.register(ctx, subject, schema, s.query())
	}
	found, err := s.registry.lookup(ctx, subject, schema, s.query())
	if e, ok := errors.AsType[*Error](err); ok && !e.Unavailable() {
		err = fmt.Errorf("%w; auto.register.schemas is off: "+
			"register the schema first, or use serde.Normalize or serde.UseLatest", err)
	}
	return found, err
}

// identifyFile registers or looks up a Protobuf file, after its imports. versions has the imports that are done.
func (s *untyped) identifyFile(ctx context.Context, subject string, f format.File,
	versions map[string]int) (found stored, err error) {
	// An upgrade must not add a version to the subject. So first look for the file as the first releases sent it.
	schema := Schema{Type: Protobuf}
	formerFiles := slices.DeleteFunc(slices.Clone(f.Files), func(i format.File) bool { return i.WasBuiltIn })
	schema.References, err = s.identifyImports(ctx, subject, formerFiles, versions)
	if err != nil {
		return stored{}, err
	}
	for _, descriptor := range f.Descriptors {
		schema.Text = descriptor
		found, err = s.registry.lookup(ctx, subject, schema, s.query())
		e, responded := errors.AsType[*Error](err)
		switch {
		case err == nil && s.register: // the lookup may have found another context, or a version without today's rules
			return s.submit(ctx, subject, schema)
		case !responded, e.retriable(), e.Status == http.StatusUnauthorized:
			return found, err
		case e.Status == http.StatusForbidden: // the subject may have it
			return s.submit(ctx, subject, schema)
		}
	}
	schema.Text = f.Text
	schema.References, err = s.identifyImports(ctx, subject, f.Files, versions)
	if err != nil {
		return stored{}, err
	}
	found, err = s.submit(ctx, subject, schema)
	e, responded := errors.AsType[*Error](err)
	if responded && e.Status == http.StatusUnprocessableEntity && f.Text != f.Descriptors[0] {
		schema.Text = f.Descriptors[0]
		return s.submit(ctx, subject, schema)
	}
	return found, err
}

func (s *untyped) identifyImports(ctx context.Context, subject string, files []format.File,
	versions map[string]int) (refs []Reference, _ error) {
	for _, imported := range files {
		if i := slices.IndexFunc(s.references, func(r Reference) bool { return r.Name == imported.Name }); i >= 0 {
			refs = append(refs, s.references[i])
			continue
		}
		if versions[imported.Name] == 0 {
			found, err := s.identifyFile(ctx, inContextOf(subject, imported.Name), imported, versions)
			if err == nil && found.Version == 0 {
				found, err = s.registry.awaitVersion(ctx, found, s.query())
			}
			if err != nil {
				return nil, fmt.Errorf("the import %s: %w", imported.Name, err)
			}
			versions[imported.Name] = found.Version
		}
		refs = append(refs, Reference{imported.Name, imported.Name, versions[imported.Name]})
	}
	return refs, nil
}
