// Package topics implements 'ottla topics'.
package topics
