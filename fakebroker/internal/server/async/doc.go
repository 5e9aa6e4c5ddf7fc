// Package async joins the broker's callbacks with code that waits. It collects several callbacks into one, waits for a
// callback or a purgatory under a context, and tracks a node's background goroutines. It starts none by itself.
package async
