// Package table has the rows of a consumer.Table, and decides when they are loaded again.
//
// A Follower has one current Pass: a consumer that has read the topic from its start, with its rows. The pass ends when
// its rows may be outdated. The follower's goroutine then loads another one. Each pass has two goroutines: one reads,
// and one watches how far it is behind. With consumer.DecodeConcurrently, the one that reads starts others for a while.
//
// Only the maps of a Store and its Rows are generic, so that programs compile little for each type of table.
package table
