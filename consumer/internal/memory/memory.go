// Package memory decides when a consumer under client.MemoryBudget takes no more of a backlog. It has no goroutine, lock
// or clock.
//
// The budget itself only delays fetches, and counts only responses, keys and values. But a response can grow tenfold when
// it is decompressed, and headers and bookkeeping come on top. So the consumers of a client also count all that is
// resident. While the application has records that could start, they keep it to two thirds of the budget:
//
//   - Responses wait to be decoded. The partitions take turns, batch by batch.
//   - Backlogs wait at the brokers; see machine.Rationed.
//   - A partition with few records is exempt, up to seven eighths of the budget.
//
// An application that runs out of records lifts all of that. So stuck records never stop the others.
package memory

// Demand says whether the application needs more records.
type Demand uint32

// The values of Demand.
const (
	Unlimited Demand = iota // a loop decodes one batch at a time, and each handler of Serve needs records of its own
	Hungry                  // no further record could start
	Saturated               // records only wait for a worker, or for the end of a declared outage
)

// DemandOf returns Saturated or Hungry.
func DemandOf(saturated bool) Demand {
	if saturated {
		return Saturated
	}
	return Hungry
}

// Use is what is resident, in bytes.
type Use struct {
	Budget  int64
	Client  int64 // of all consumers, with the backlogs that are on their way
	Own     int64 // this consumer's part of that
	Decoded int64 // the part of Own that is no fetch response
}

// limit leaves a quarter of the budget to the producers, and enough of the rest for least and for small fetches.
func (u Use) limit() int64 { return u.Budget / 3 * 2 }

// least is what a consumer may decode, and fetch, whatever else holds the memory. Its workers then do not wait for each
// batch.
func (u Use) least() int64 { return u.Budget / 16 }

// Short reports whether the partitions take turns in being decoded.
func (u Use) Short() bool { return u.Client >= u.limit() && u.Decoded >= u.least() }

// Full reports whether even partitions with few records wait.
func (u Use) Full() bool { return u.Client >= u.Budget/8*7 && u.Own >= u.least() }

// fewRecords is how many unfinished records a partition may have without having a backlog.
const fewRecords = 128

// MayDecode reports whether a saturated application gets more of a partition, which would then have so many records.
func (u Use) MayDecode(records int64) bool { return !u.Short() || (records <= fewRecords && !u.Full()) }

// Room returns how many bytes of backlogs may be fetched. turn is the least that is worth a fetch.
func (u Use) Room(turn int64) int64 {
	room := max(u.limit()-u.Client, 0)
	if u.Own < u.least() {
		return max(room, turn)
	}
	return room
}
