// Package foreign is the part of stream.JoinForeign that needs no types. The join has three stages, and no cycle:
//
//	table a ── Sender ── requests ──► Pairs ── responses ──► Versions ── the function ── result
//	                  by foreign key    ▲      by key of a
//	                                 table b
//
// A row of a goes to the task of its foreign key, which keeps it as a pair. That task responds with both rows, and does
// so again when its row of b changes.
//
// The responses for one foreign key keep their order. After a row has changed its foreign key, those for the old one
// may still come. So a pair has a version, which is higher than that of all earlier pairs of its row. Versions drops a
// response with a lower version than it has seen.
//
// txn/stream/FORMATS.md has the formats.
package foreign
