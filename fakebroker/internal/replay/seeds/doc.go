// Package seeds runs the tests of any module under seeds, for `ottla test`. It builds them with `go test` and the
// patched standard library of package replay. Each test and seed then runs in a process of its own.
package seeds
