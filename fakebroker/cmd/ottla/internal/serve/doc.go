// Package serve implements the commands that run servers: serve, dev, console and registry serve.
package serve
