// Package vfs is the broker's file system interface. Storage and Raft do all file I/O through an FS, so that tests can
// replace the disk.
//
// OSFS is the real disk, and MemFS has the same semantics in memory. Three wrappers serve tests: FaultFS injects errors
// and delays, CountFS counts calls, and Process simulates kill -9.
//
// # Durability
//
// As in POSIX, three things are made durable separately: a file's bytes (File.Sync), its name (FS.SyncDir of its
// directory), and that directory's name (FS.SyncDir of the parent). A killed process loses no written data. A power
// failure loses what was not synced; MemFS.Crash simulates one.
//
// # Zero copy
//
// A File may implement one of two interfaces that let a reader send its bytes without copying them:
//
//	Slicer       the bytes are in memory: take the slices
//	Descriptor   the file has a descriptor: use sendfile with an explicit offset
//
// AsSlicer and AsDescriptor find them through wrappers. Both may be used while the file is appended to, truncated,
// renamed or removed.
package vfs
