package seam

import (
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/internal/property"
)

// Property maps one of the keys of Kafka's Java clients to a field of C, or says why it is refused.
type Property[C any] = property.Property[C]

// Table has the keys of one package.
type Table[C any] = property.Table[C]

// Apply writes Java's properties to c. It ignores keys that other packages know. The errors are *client.FieldError, for
// Validate to report with the rest.
func Apply[C any](t Table[C], c *C, properties map[string]string) []error {
	var errs []error
	for _, p := range t.Apply(c, properties) {
		errs = append(errs, (*client.FieldError)(&p))
	}
	return errs
}

// Ignored returns a warning about the keys that Apply skips because they belong to other programs, for Lint. It is
// empty if there are none.
func Ignored(properties map[string]string) []string { return property.Ignored(properties) }

// RegistryClass reports whether a Java class is a serializer or a deserializer of a schema registry. Package serde does
// their work, so a file that names one is no error.
func RegistryClass(class string) bool {
	return slices.ContainsFunc([]string{"io.confluent.", "io.apicurio.", "com.amazonaws.services.schemaregistry."},
		func(vendor string) bool { return strings.HasPrefix(class, vendor) })
}
