// Command confluent is Confluent's registry client for Go: every call that it has, and records in each format. It takes the arguments of
// schemas.py. It is a module of its own, because the client needs cgo and many other modules.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
	sr "github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

func main() {
	map[string]func(){"calls": calls, "write": write, "read": read, "evolved": evolved}[os.Args[2]]()
}

// client returns a new one, which has nothing in its caches.
func client() sr.Client { return must(sr.NewClient(sr.NewConfig(os.Args[1]))) }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// Order is the record in Avro and in JSON.
type Order struct {
	ID    string `avro:"id" json:"id"`
	Cents int64  `avro:"cents" json:"cents"`
}

// orderMessage is the record in Protobuf, without a generated file.
func orderMessage() protoreflect.MessageDescriptor {
	var file descriptorpb.FileDescriptorProto
	check(prototext.Unmarshal([]byte(`name: "order.proto" package: "shop" syntax: "proto3" message_type { name: "Order"
		field { name: "id" number: 1 type: TYPE_STRING label: LABEL_OPTIONAL } field { name: "cents" number: 2 type: TYPE_INT64 label: LABEL_OPTIONAL } }`),
		&file))
	return must(protodesc.NewFile(&file, nil)).Messages().Get(0)
}

type record struct {
	Topic   string            `json:"topic"`
	Value   []byte            `json:"value"`
	Headers map[string][]byte `json:"headers"`
}

func write() {
	order, message := &Order{"from " + os.Args[3], 1999}, dynamicpb.NewMessage(orderMessage())
	check(prototext.Unmarshal(fmt.Appendf(nil, "id: %q cents: %d", order.ID, order.Cents), message))
	for where, id := range map[string]serde.SchemaIDSerializerFunc{"payload": serde.PrefixSchemaIDSerializer, "header": serde.HeaderSchemaIDSerializer} {
		emit := func(kind string, s serde.Serializer, v any) {
			topic := os.Args[3] + "-" + kind + "-" + where
			headers, value, err := s.SerializeWithHeaders(topic, v)
			check(err)
			r := record{topic, value, map[string][]byte{}}
			for _, h := range headers {
				r.Headers[h.Key] = h.Value
			}
			check(json.NewEncoder(os.Stdout).Encode(r))
		}
		a := must(avrov2.NewSerializer(client(), serde.ValueSerde, avrov2.NewSerializerConfig()))
		j := must(jsonschema.NewSerializer(client(), serde.ValueSerde, jsonschema.NewSerializerConfig()))
		p := must(protobuf.NewSerializer(client(), serde.ValueSerde, protobuf.NewSerializerConfig()))
		a.SchemaIDSerializer = id
		j.SchemaIDSerializer = id
		p.SchemaIDSerializer = id
		emit("avro", a, order)
		emit("json", j, order)
		emit("protobuf", p, message)
	}
}

func read() {
	validating := jsonschema.NewDeserializerConfig()
	validating.EnableValidation = true
	plain := map[string]serde.Deserializer{
		"avro": must(avrov2.NewDeserializer(client(), serde.ValueSerde, avrov2.NewDeserializerConfig())),
		"json": must(jsonschema.NewDeserializer(client(), serde.ValueSerde, validating)),
	}
	p, message := must(protobuf.NewDeserializer(client(), serde.ValueSerde, protobuf.NewDeserializerConfig())), orderMessage()
	check(p.ProtoRegistry.RegisterMessage(dynamicpb.NewMessageType(message)))
	for in := json.NewDecoder(os.Stdin); in.More(); {
		var r record
		check(in.Decode(&r))
		var headers []kafka.Header
		for key, value := range r.Headers {
			headers = append(headers, kafka.Header{Key: key, Value: value})
		}
		var order Order
		if d := plain[strings.Split(r.Topic, "-")[1]]; d != nil {
			check(d.DeserializeWithHeadersInto(r.Topic, headers, r.Value, &order))
		} else {
			m := must(p.DeserializeWithHeaders(r.Topic, headers, r.Value)).(*dynamicpb.Message)
			order = Order{m.Get(message.Fields().Get(0)).String(), m.Get(message.Fields().Get(1)).Int()}
		}
		fmt.Println(r.Topic, order.ID, order.Cents)
	}
}
