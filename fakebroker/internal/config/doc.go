// Package config defines every broker, topic, group and client-metrics config of Apache Kafka 4.4: name, type, default,
// valid values, importance, update mode and synonyms. The definitions are in data/*.tsv, as facts taken from Apache
// Kafka 4.4.0. Values are parsed by Java's rules.
//
// Normalize prepares the server properties that people bring, and NewLayers checks them.
//
// # Where a value comes from
//
// A broker config is looked up in four layers, and the first hit wins. A topic config has one more in front:
//
//	topic override              TOPIC_CONFIG                    retention.ms on the topic
//	dynamic, this broker        DYNAMIC_BROKER_CONFIG           resource BROKER "1"
//	dynamic, cluster default    DYNAMIC_DEFAULT_BROKER_CONFIG   resource BROKER ""
//	server properties           STATIC_BROKER_CONFIG            what the broker was started with
//	default                     DEFAULT_CONFIG                  the table
//
// A topic config without an override takes the value of its broker synonyms in order, each in its own unit:
// retention.ms <- log.retention.ms, log.retention.minutes, log.retention.hours.
//
// The package has no clock, goroutine or lock. Layers and the values resolved from them are immutable. The server
// replaces its Layers when the metadata image brings new configs.
package config
