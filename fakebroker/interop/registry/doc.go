// Package registry holds the judges of the schema registry: Confluent's clients for Python, JavaScript and Go, the clients of kafkajs and
// franz-go, and Apache Avro for Java. They need no Apache Kafka, so they are apart from the other tests.
//
//	clients_test.go  every call that the clients have; records that one writes and the others read, through a topic
//	serde_test.go    package client/serde and Confluent's serializers read each other, with references and two versions
//	avro_test.go     thousands of pairs of schemas get the verdict, and the text, of Apache Avro
//	peers/           the programs that use the clients
//
// The tests read the variables that .ci/install prints: OTTLA_PYTHON, OTTLA_NODE_MODULES, OTTLA_AVRO_LIBS.
package registry
