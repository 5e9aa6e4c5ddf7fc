// Package archtest tests the architecture: which package may import which, what the top level holds, which modules are
// required, that machines are pure, how large files and interfaces may be, that mutexes are private, that
// statements are plain, and that the Go reference has working links and whole Examples. It has only tests. A commit
// that needs a new import changes the tables in rules_test.go, and says why.
package archtest
