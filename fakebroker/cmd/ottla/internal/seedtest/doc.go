// Package seedtest implements 'ottla test'. The package replay/seeds builds and runs the tests; this one reports on them.
package seedtest
