// Package archtest tests the architecture: which package may import which, what the top level holds, which modules are
// required, that machines are pure, how large packages, files and types may be, and that statements are plain. It has
// only tests. A commit that needs a new import changes the tables in rules_test.go, and says why.
package archtest
