// Package changes tests clients whose cluster changes under them: a broker goes silent, a connection dies unnoticed,
// certificates are replaced, the cluster is restored from a backup, or another one takes its addresses.
package changes
