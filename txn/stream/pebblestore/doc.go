// Package pebblestore keeps the state of stream applications on a local disk, in Pebble. It does what RocksDB does for
// Kafka Streams, and needs no cgo. The state can be much larger than memory, and a restart reads only the ends of the
// changelogs.
//
//	store, err := pebblestore.Open("/var/lib/shop", pebblestore.Memory(256<<20))
//	if err != nil {
//		return err
//	}
//	defer store.Close()
//	app := stream.New("shop", stream.OnDisk(store))
//
// [Open] one [Store] for the process, and size it with [Memory]. All its tables, workers and applications then share
// one database and one cache.
//
// This package is a module of its own, so that other programs do not depend on Pebble.
//
// Pebble's dependency cockroachdb/swiss uses internals of Go, and does not compile with Go 1.28 or later. Upgrade that
// module, or build with -tags untested_go_version at your own risk.
//
// # Crashes
//
// The directory is only a copy of the changelogs. You may delete it while no Store has it open.
//
// A write reaches the operating system before Apply returns, but Apply does not sync it. So a killed process loses no
// call that has returned. A power cut may lose the last calls, and App.Run reads those rows from the changelogs again.
//
// # Errors
//
// After a full disk, an I/O error or damaged data, a Store writes nothing more. All calls return that error, which ends
// App.Run and says what to do. Close the Store, remove the cause, and open it again.
//
// # Tests
//
// A Store works in a bubble of testing/synctest, and so with package fakebroker/streamtest. Open and close it inside
// the bubble. Register Close with t.Cleanup before streamtest.Start, so that the App stops first.
package pebblestore
