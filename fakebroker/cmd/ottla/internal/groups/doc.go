// Package groups implements 'ottla groups', for consumer, share and streams groups.
package groups
