// Package early tunes the heap when it is initialized. In main that would be too late: the schema libraries allocate
// enough in their init functions to start a garbage collection.
package early
