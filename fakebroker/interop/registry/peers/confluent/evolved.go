package main

import (
	"encoding/json"
	"os"
	"strings"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
	sr "github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// Bill has the fields of both versions.
type Bill struct {
	Item  string `avro:"item" json:"item"`
	Total struct {
		Cents int32 `avro:"cents" json:"cents"`
	} `avro:"total" json:"total"`
	Currency string `avro:"currency" json:"currency,omitempty"`
}

// evolved does the job of evolved.py.
func evolved() {
	var job struct {
		Name, Avro, JSON string
		Protobuf         []byte
		Value            json.RawMessage
		Records          []record
	}
	check(json.NewDecoder(os.Stdin).Decode(&job))
	var set descriptorpb.FileDescriptorSet
	check(proto.Unmarshal(job.Protobuf, &set))
	billType := dynamicpb.NewMessageType(must(must(protodesc.NewFiles(&set)).FindDescriptorByName("shop.Shop.Bill")).(protoreflect.MessageDescriptor))
	var out struct {
		Read    []json.RawMessage
		Written []record
	}

	validating := jsonschema.NewDeserializerConfig()
	validating.EnableValidation = true
	readers := map[string]serde.Deserializer{
		"avro":     must(avrov2.NewDeserializer(client(), serde.ValueSerde, avrov2.NewDeserializerConfig())),
		"json":     must(jsonschema.NewDeserializer(client(), serde.ValueSerde, validating)),
		"protobuf": must(protobuf.NewDeserializer(client(), serde.ValueSerde, protobuf.NewDeserializerConfig())),
	}
	for _, r := range job.Records {
		var headers []kafka.Header
		for key, value := range r.Headers {
			headers = append(headers, kafka.Header{Key: key, Value: value})
		}
		kind, _, _ := strings.Cut(r.Topic, "-")
		if kind == "protobuf" {
			m := billType.New().Interface()
			check(readers[kind].DeserializeWithHeadersInto(r.Topic, headers, r.Value, m))
			out.Read = append(out.Read, must(protojson.Marshal(m)))
			continue
		}
		var bill Bill
		check(readers[kind].DeserializeWithHeadersInto(r.Topic, headers, r.Value, &bill))
		out.Read = append(out.Read, must(json.Marshal(bill)))
	}

	// These serializers derive Avro and JSON schemas from Go types. A schema with references is registered first, and named by its id.
	a, j := avrov2.NewSerializerConfig(), jsonschema.NewSerializerConfig()
	a.AutoRegisterSchemas = false
	j.AutoRegisterSchemas = false
	j.EnableValidation = true
	a.UseSchemaID = must(client().Register("avro-"+job.Name+"-value",
		sr.SchemaInfo{Schema: job.Avro, References: []sr.Reference{{Name: "shop.Money", Subject: "money-avro", Version: 1}}}, false))
	j.UseSchemaID = must(client().Register("json-"+job.Name+"-value",
		sr.SchemaInfo{Schema: job.JSON, SchemaType: "JSON", References: []sr.Reference{{Name: "money.json", Subject: "money-json", Version: 1}}}, false))
	bill, message := &Bill{}, billType.New().Interface()
	check(json.Unmarshal(job.Value, bill))
	check(protojson.Unmarshal(job.Value, message))
	for _, id := range []serde.SchemaIDSerializerFunc{serde.PrefixSchemaIDSerializer, serde.HeaderSchemaIDSerializer} {
		emit := func(kind string, s serde.Serializer, v any) {
			r := record{Topic: kind + "-" + job.Name, Headers: map[string][]byte{}}
			headers, value, err := s.SerializeWithHeaders(r.Topic, v)
			check(err)
			for _, h := range headers {
				r.Headers[h.Key] = h.Value
			}
			r.Value = value
			out.Written = append(out.Written, r)
		}
		inAvro, inJSON := must(avrov2.NewSerializer(client(), serde.ValueSerde, a)), must(jsonschema.NewSerializer(client(), serde.ValueSerde, j))
		inProtobuf := must(protobuf.NewSerializer(client(), serde.ValueSerde, protobuf.NewSerializerConfig()))
		inAvro.SchemaIDSerializer = id
		inJSON.SchemaIDSerializer = id
		inProtobuf.SchemaIDSerializer = id
		emit("avro", inAvro, bill)
		emit("json", inJSON, bill)
		emit("protobuf", inProtobuf, message)
	}
	check(json.NewEncoder(os.Stdout).Encode(out))
}
