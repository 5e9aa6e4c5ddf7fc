// Package scripts has only tests. They play the scripts in testdata against package machine, with graphs that package
// stream builds. As tests of machine itself, they would make go test compile stream and its driver a second time.
package scripts
