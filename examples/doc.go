// Package examples holds runnable programs, one directory each, and the tests that keep them and the README true.
// https://github.com/ottla-kafka/ottla/blob/main/examples/README.md lists them.
package examples
