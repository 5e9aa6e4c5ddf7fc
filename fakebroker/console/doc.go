// Package console is a web console for Kafka, for tests and for any cluster. It shows topics with their records,
// consumer groups with their lag, schemas, brokers, disks and ACLs.
//
//	func TestOrders(t *testing.T) {
//		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 6))
//		console.Start(t, k) // logs its address, and closes when the test ends
//	}
//
// [Start] returns a [Server]. The option [Registry] decodes records with schemas, and [Faults] adds buttons that break
// brokers. Outside of tests, [New] returns a [Console], which is an http.Handler. 'ottla dev' serves one beside its
// brokers, and 'ottla console' serves one for any cluster. fakebroker/docs/console.md describes the pages.
//
// # Security
//
// The console can do everything that its client may do, including deleting topics, unless it is [ReadOnly]. Without a
// [Token] it accepts only requests from this machine, sent to localhost or a loopback address. It refuses requests from
// pages of other sites. It has no TLS of its own.
//
// # JSON API
//
// Each page is also served as JSON below /api, with the same parameters. If the console has a token, send it as
// "Authorization: Bearer TOKEN".
//
//	/api/topics   /api/topics/T/partitions   /api/topics/T/settings   /api/topics/T/records/PARTITION/OFFSET
//	/api/topics/T?filter=&partition=&from=start|offset|time&at=&committed=1&cursor=   up to 100 records; "next" is the next cursor
//	/api/groups   /api/groups/G   /api/groups/G?to=start|end|offset|time|shift&at=    the last is a plan; it changes nothing
//	/api/schemas   /api/schemas/SUBJECT   /api/find?q=
//	/api/cluster   /api/cluster/brokers/ID   /api/cluster/disks   /api/cluster/acls
//
// /topics/T/download takes the parameters of a search, and streams its results as JSON Lines.
//
// # Limits
//
// At most 64 pages and downloads are open at a time. A form has at most 8 MiB. Other requests take at most 15 s.
//
// A list shows the first 4 KiB of a key or value, and the panel 64 KiB; its download has all of it. Up to 1 MiB can be
// edited, and a larger one can be sent again unchanged.
//
// All live records are counted, and the last 200 are shown. The history has a minute for a topic, five minutes for a
// group's lag, and 100 events. The console remembers the last 1,000 dead letters that it has sent back.
package console

// For maintainers: only the server makes HTML, from the templates in pages/. A stream sends the parts of a page again
// when they change, and a script puts them in place. So the console also works without JavaScript. Package watch polls
// the cluster for all pages, and package records reads and builds records. Every change goes through action, and all
// HTML through visible. The tests with a browser are in fakebroker/interop/console.
