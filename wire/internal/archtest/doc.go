// Package archtest tests the architecture: which package may import which, what the top level holds, which modules are
// required, that machines are pure, how large files and interfaces may be, that mutexes are private, and that
// statements are plain. It has only tests. A commit that needs a new import changes the tables in rules_test.go, and
// says why.
package archtest
