// Package archtest tests the architecture: which package may import which, what the top level holds, which modules are
// required, that machines are pure, and how large packages and types may be. It has only tests. A commit that needs a
// new import changes the tables in rules_test.go, and says why.
package archtest
