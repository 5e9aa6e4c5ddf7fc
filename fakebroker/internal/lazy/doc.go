// Package lazy delays work from the start of the process to its first use. Every run of ottla, and every test that
// imports the broker, pays for what package variables compute.
package lazy
