// Package image holds a cluster's metadata as one immutable value, like Kafka's MetadataImage: brokers, topics,
// configs, features, producer ids, ACLs, credentials and quotas.
//
// # How metadata changes
//
// An image is never modified. The controller proposes records, and the quorum appends them to __cluster_metadata-0. The
// controller and every broker run the same Delta.Apply on the same records, so their images are equal at equal offsets:
//
//	Image at offset n ──NewDelta──► Delta ──Apply(record)*──► Delta.Image() = Image at offset n+k
//	      └── unchanged, shared                     └── what changed: topics, configs, brokers, ACLs, quotas
//
// Loader does this for a stream of records, with metadata transactions. Image.Records turns an image back into the
// records of a snapshot.
//
// Large maps are persistent (package timeline), and a topic is copied when it first changes in a delta. So the cost of
// a record hardly grows with the size of the image.
package image
