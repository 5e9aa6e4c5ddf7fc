// Package hooks lets the tests of package serde reach its private code. They are all external: with an internal one,
// Go would compile each format and the registry a second time.
package hooks

import "github.com/ottla-kafka/ottla/client/internal/property"

// Keys returns the table of properties. Package serde sets it in init.
var Keys func() property.Table[struct{}]
