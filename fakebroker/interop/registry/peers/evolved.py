"""Confluent's serializers for Python, with references and two versions of each schema. See serde_test.go.

usage: evolved.py URL < job   The job is JSON: the schemas of one version, and records to read.
                              Prints JSON: what is in those records, and records that this program has written."""
import base64
import json
import sys

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer, prefix_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

client = SchemaRegistryClient({"url": sys.argv[1]})
job = json.load(sys.stdin)

pool = descriptor_pool.DescriptorPool()
for file in descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(job["protobuf"])).file:
    pool.Add(file)
Bill = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Shop.Bill"))
avro = Schema(job["avro"], "AVRO", [SchemaReference("shop.Money", "money-avro", 1)])
json_schema = Schema(job["json"], "JSON", [SchemaReference("money.json", "money-json", 1)])

readers = {"avro": AvroDeserializer(client, avro), "json": JSONDeserializer(None, schema_registry_client=client),
           "protobuf": ProtobufDeserializer(Bill, {"use.deprecated.format": False}, client)}
read = []
for r in job["records"]:
    headers = [(k, base64.b64decode(v)) for k, v in r["headers"].items()]
    v = readers[r["topic"].split("-")[0]](base64.b64decode(r["value"]), SerializationContext(r["topic"], MessageField.VALUE, headers))
    read.append(v if isinstance(v, dict) else json_format.MessageToDict(v))

written, value = [], job["value"]
for put_id in [prefix_schema_id_serializer, header_schema_id_serializer]:
    conf = {"schema.id.serializer": put_id}
    for kind, serialize, v in [("avro", AvroSerializer(client, avro, conf=conf), value),
                               ("json", JSONSerializer(json_schema, client, conf=conf), value),
                               ("protobuf", ProtobufSerializer(Bill, client, conf={"use.deprecated.format": False, **conf}), Bill(**value))]:
        topic, headers = f"{kind}-{job['name']}", []
        data = serialize(v, SerializationContext(topic, MessageField.VALUE, headers))
        written.append({"topic": topic, "value": base64.b64encode(data).decode(), "headers": {k: base64.b64encode(h).decode() for k, h in headers}})
json.dump({"read": read, "written": written}, sys.stdout)
