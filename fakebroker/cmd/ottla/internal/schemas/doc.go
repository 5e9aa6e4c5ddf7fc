// Package schemas implements the subcommands of 'ottla registry' that send requests to a schema registry.
package schemas
