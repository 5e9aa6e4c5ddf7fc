// Package cli holds what all commands of ottla share: the flags that connect to a cluster, the standard streams, exit
// codes, tables and errors about unknown names. It imports no command.
package cli
