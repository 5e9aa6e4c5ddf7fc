package profile

import (
	"maps"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/compress"
)

// A service is a release of Apache Kafka with some differences. The differences follow the service's documentation and reports
// of its users. The release is our choice. No profile was compared with its service.
type service struct {
	name    string
	release string // empty: the newest
	differ  func(*Profile)
}

var services = []service{
	{"eventhubs", "2.7", func(p *Profile) { // the Standard tier
		eventHubs(p)
		p.Codecs = []compress.Codec{compress.None}
		p.remove(wire.KeyAddPartitionsToTxn, wire.KeyAddOffsetsToTxn, wire.KeyEndTxn, wire.KeyWriteTxnMarkers, wire.KeyTxnOffsetCommit)
	}},
	{"eventhubs-premium", "2.7", eventHubs},
	{"msk", "3.9", func(p *Profile) { // the smallest broker, t3.small, with IAM
		p.LoginsPerSecond = 4
		p.Properties = map[string]string{"max.connections": "3000", "auto.create.topics.enable": "false"}
	}},
	{"msk-serverless", "3.9", func(p *Profile) {
		p.LoginsPerSecond = 100
		p.Properties = map[string]string{"auto.create.topics.enable": "false"}
		p.MostMessageBytes = 8 << 20
		p.FixedCleanupPolicy = true
		p.TopicConfigs = []string{"cleanup.policy", "compression.type", "max.message.bytes", "message.timestamp.type",
			"retention.bytes", "retention.ms"}
	}},
	{"confluent-cloud", "", func(p *Profile) { // a Basic cluster
		p.Replicas = 3
		p.Properties = map[string]string{"max.connections": "1000", "auto.create.topics.enable": "false"}
	}},
	{"redpanda", "3.1", func(p *Profile) {
		p.UnsortedAborts = true
		p.KeepsTombstones = true
		p.Properties = map[string]string{
			"auto.create.topics.enable": "false", "log.cleaner.delete.retention.ms": thousandYearsMs,
		}
	}},
	{"warpstream", "3.1", func(p *Profile) { p.remove(wire.KeyOffsetForLeaderEpoch, wire.KeyIncrementalAlterConfigs) }},
}

func eventHubs(p *Profile) {
	maps.Copy(p.Versions, versions{
		wire.KeyProduce: 7, wire.KeyFetch: 6, wire.KeyListOffsets: 7, wire.KeyMetadata: 5, wire.KeyOffsetCommit: 8, wire.KeyOffsetFetch: 8,
	})
	p.HangsUpAtNewVersion = true
	p.RespondsToAcksZero = true
	p.NoLeaderEpochs = true
	p.MaxRequestBytes = 1_046_528
	p.Codecs = []compress.Codec{compress.None, compress.Gzip}
	p.Properties = map[string]string{
		"connections.max.idle.ms":      "240000",
		"offset.metadata.max.bytes":    "1024",
		"group.max.session.timeout.ms": "300000",
	}
}

func (p *Profile) remove(keys ...wire.Key) {
	for _, k := range keys {
		delete(p.Versions, k)
	}
}

// ofService returns the profile of a service; nil if there is no such service.
func ofService(name string) *Profile {
	for _, s := range services {
		if s.name != name {
			continue
		}
		p := new(Profile)
		if s.release != "" {
			p = ofRelease(s.release)
		}
		s.differ(p)
		return p
	}
	return nil
}
