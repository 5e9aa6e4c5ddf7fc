// Package console is a web console for Kafka, for tests and for any cluster. It shows topics with their records, groups with their lag,
// schemas, and brokers.
//
//	func TestOrders(t *testing.T) {
//		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 6))
//		console.Start(t, k) // logs its address, and closes when the test ends
//	}
//
// Outside of tests, New makes an http.Handler. 'ottla dev' serves one beside its brokers, and 'ottla console' one for any cluster.
//
// # Records
//
// New records appear as they are written. The page counts all of them and keeps the last 200; "Older" leads to the others. With a
// Registry, Avro, Protobuf and JSON Schema are shown and edited as JSON. A record can be sent again or copied as a command, and a dead
// letter can go back to its source. Times are in UTC. All conditions of a filter have to hold:
//
//	lyon   "two words"       text in the key, the value or a header, in upper or lower case
//	key:4711                 text in the key
//	header:source=checkout   text in a header
//	total > 100              a field of the value; also = != < <= >=
//	lines.item = pen         a field in a field; any element of a list counts
//
// # Lag
//
// Lag in seconds is the age of the oldest record that a group has not committed. Consumers commit every 5 s by default, so a healthy
// group is up to 5 s behind. The age counts from when the console saw the record arrive, or else from its timestamp.
//
// Charts begin when the first page is opened. From then on the console asks the cluster once a second, a large one less often. It stops
// ten minutes after the last page was closed.
//
// # Faults
//
// With the option Faults, switches stop, kill, pause and start brokers, and split the network. The cluster's page has all clicks as a Go
// test. Rebalances then have their exact causes; other clusters only tell who has come and gone.
//
// # JSON
//
// Each page has a twin below /api/ that takes the same parameters. Lists have 100 rows on a page and all rows there; q selects by name.
//
//	/api/topics   /api/topics/T/partitions   /api/topics/T/settings   /api/topics/T/records/PARTITION/OFFSET
//	/api/topics/T?filter=&partition=&from=start|offset|time&at=&committed=1&cursor=    100 records; "next" is the cursor of the next 100
//	/api/groups   /api/groups/G   /api/groups/G?to=start|end|offset|time|shift&at=     the last has a plan, and changes nothing
//	/api/schemas   /api/schemas/SUBJECT   /api/cluster   /api/find?q=
//
// # Safety
//
// The console can do all that its client may do, unless it is ReadOnly. Without a Token it answers only this machine, under the name
// localhost or a loopback address. It refuses requests from pages of other sites. It has no TLS of its own.
//
// # For maintainers
//
//	config.go console.go start.go   settings, New, Start
//	guard.go                        who may ask
//	routes.go view.go live.go       a page as HTML, as JSON and as a stream
//	lists.go                        topics, groups and subjects in the rail, in tables and in the search
//	topic.go settings.go            the records of a topic; creating and changing it
//	record.go send.go               a record, and sending one
//	group.go reset.go               a group, and moving it
//	schema.go diff.go               a subject, and two versions side by side
//	cluster.go faults.go            brokers, and the switches
//	tape.go chart.go                the last minute of a topic; the lag of a group
//	format.go paint.go              numbers and JSON for people
//	pages/ static/                  templates; style and scripts, served as they are
//	internal/watch                  asks the cluster and remembers
//	internal/records                reads, decodes, filters and builds records
//
// Only the server makes HTML. A stream sends the parts of a page again when they change, and a script puts them in place. So reading
// works without JavaScript. The tests with a browser are in fakebroker/interop/console.
package console
