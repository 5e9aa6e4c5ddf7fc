// Confluent's registry client for JavaScript, and the one that kafkajs has: every call, and records in each format.
//
// usage: schemas.mjs URL calls         fails at the first answer that is not as expected
//        schemas.mjs URL write PREFIX  prints records as lines of JSON, like schemas.py
//        schemas.mjs URL read          reads such lines and prints what is in the records
// Node looks for packages beside this file or in the folder OTTLA_NODE_MODULES.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { readFileSync } from "node:fs";

const require = createRequire(process.env.OTTLA_NODE_MODULES ? process.env.OTTLA_NODE_MODULES + "/" : import.meta.url);
const registry = require("@confluentinc/schemaregistry");
const kafkajs = require("@kafkajs/confluent-schema-registry");
const protobuf = require("@bufbuild/protobuf");
const wkt = require("@bufbuild/protobuf/wkt");

const [url, mode, prefix] = process.argv.slice(2);
const client = new registry.SchemaRegistryClient({ baseURLs: [url] });

const avro = '{"type":"record","name":"Order","fields":[{"name":"id","type":"string"},{"name":"cents","type":"long"}]}';
const json = '{"title":"Order","type":"object","properties":{"id":{"type":"string"},"cents":{"type":"integer"}},"additionalProperties":false}';

const refused = async (code, call) => assert.rejects(call, (e) => (assert.equal(e.errorCode, code), true));

async function calls() {
  const s = "js-calls", first = { schema: avro, schemaType: "AVRO" };
  const full = await client.registerFullResponse(s, first, false);
  assert.equal(await client.register(s, first, true), full.id);
  assert.equal((await client.getBySubjectAndId(s, full.id)).schema, avro);
  assert.equal((await client.getByGuid(full.guid)).schema, avro);
  assert.equal(await client.getId(s, first, false), full.id);
  assert.equal((await client.getIdFullResponse(s, first, false)).id, full.id);
  assert.equal((await client.getLatestSchemaMetadata(s)).version, 1);
  assert.equal((await client.getSchemaMetadata(s, 1, true)).id, full.id);
  assert.deepEqual(await client.getAllVersions(s), [1]);
  assert.equal(await client.getVersion(s, first, false), 1);
  assert.ok((await client.getAllSubjects()).includes(s));
  await refused(40401, () => client.getLatestWithMetadata("none", { a: "b" }, false));

  const wrong = { schema: avro.replace('"long"', '"string"'), schemaType: "AVRO" };
  assert.equal(await client.testSubjectCompatibility(s, wrong), false);
  assert.equal(await client.testCompatibility(s, 1, first), true);
  await refused(40901, () => client.register(s, wrong, false));
  assert.equal(await client.updateCompatibility(s, "NONE"), "NONE");
  assert.equal(await client.getCompatibility(s), "NONE");
  await client.register(s, wrong, false);
  assert.equal(await client.getDefaultCompatibility(), "BACKWARD");
  assert.equal(await client.updateDefaultCompatibility("BACKWARD"), "BACKWARD");
  await client.updateConfig(s, { compatibility: "FULL", normalize: true });
  assert.equal((await client.getConfig(s)).compatibilityLevel, "FULL");
  await client.updateDefaultConfig({ compatibilityLevel: "BACKWARD" });
  assert.equal((await client.getDefaultConfig()).compatibilityLevel, "BACKWARD");
  await refused(40410, () => client.getAssociationsByResourceName("t", "-", "topic", ["value"], null, 0, -1));
  assert.equal(await client.deleteSubjectVersion(s, 2, false), 2);
  assert.deepEqual(await client.deleteSubject(s, false), [1]);
  assert.deepEqual(await client.deleteSubject(s, true), [1, 2]);

  const other = new kafkajs.SchemaRegistry({ host: url });
  for (const [type, schema] of [["AVRO", avro], ["JSON", json], ["PROTOBUF", 'syntax = "proto3"; package shop; message Order { string id = 1; int32 cents = 2; }']]) {
    const { id } = await other.register({ type, schema }, { subject: `kafkajs-${type}` });
    assert.equal(await other.getLatestSchemaId(`kafkajs-${type}`), id);
    assert.equal(await other.getRegistryId(`kafkajs-${type}`, 1), id);
    assert.equal(await other.getRegistryIdBySchema(`kafkajs-${type}`, { type, schema }), id);
    const again = new kafkajs.SchemaRegistry({ host: url });
    const value = await again.decode(await other.encode(id, { id: "a", cents: 5 }));
    assert.deepEqual({ ...value }, { id: "a", cents: 5 });
  }
  console.log("javascript: all calls");
}

function orderFile() {
  const field = (name, number, type) => ({ name, number, type, label: 1, jsonName: name });
  const file = protobuf.create(wkt.FileDescriptorProtoSchema, {
    name: "order.proto", package: "shop", syntax: "proto3",
    messageType: [{ name: "Order", field: [field("id", 1, 9), field("cents", 2, 3)] }],
  });
  return protobuf.createFileRegistry(protobuf.create(wkt.FileDescriptorSetSchema, { file: [file] }));
}

async function write() {
  const order = orderFile().getMessage("shop.Order");
  for (const where of ["payload", "header"]) {
    const schemaIdSerializer = where === "payload" ? registry.PrefixSchemaIdSerializer : registry.HeaderSchemaIdSerializer;
    const conf = { autoRegisterSchemas: false, useLatestVersion: true, schemaIdSerializer };
    const value = { id: `from ${prefix}`, cents: 1999 };
    const kinds = {
      avro: [new registry.AvroSerializer(client, registry.SerdeType.VALUE, conf), avro, value],
      json: [new registry.JsonSerializer(client, registry.SerdeType.VALUE, conf), json, value],
      protobuf: [new registry.ProtobufSerializer(client, registry.SerdeType.VALUE, { schemaIdSerializer, autoRegisterSchemas: true, registry: protobuf.createMutableRegistry(order) }), null,
        protobuf.create(order, { ...value, cents: 1999n })],
    };
    for (const [kind, [serializer, schema, message]] of Object.entries(kinds)) {
      const topic = `${prefix}-${kind}-${where}`, headers = {};
      if (schema) await client.register(`${topic}-value`, { schema, schemaType: kind.toUpperCase() }, false);
      const bytes = await serializer.serialize(topic, message, headers);
      console.log(JSON.stringify({ topic, value: bytes.toString("base64"),
        headers: Object.fromEntries(Object.entries(headers).map(([k, v]) => [k, Buffer.from(v).toString("base64")])) }));
    }
  }
  // The client of kafkajs knows no ids in headers. It leaves out the indexes of Protobuf messages, so only it can read those: see calls.
  const other = new kafkajs.SchemaRegistry({ host: url });
  for (const [kind, schema] of Object.entries({ avro, json })) {
    const topic = `kafkajs-${kind}-payload`;
    const { id } = await other.register({ type: kind.toUpperCase(), schema }, { subject: `${topic}-value` });
    console.log(JSON.stringify({ topic, value: (await other.encode(id, { id: "from kafkajs", cents: 1999 })).toString("base64"), headers: {} }));
  }
}

async function read() {
  const kinds = {
    avro: new registry.AvroDeserializer(client, registry.SerdeType.VALUE, {}),
    json: new registry.JsonDeserializer(client, registry.SerdeType.VALUE, {}),
    protobuf: new registry.ProtobufDeserializer(client, registry.SerdeType.VALUE, {}),
  };
  for (const line of readFileSync(0, "utf8").trim().split("\n")) {
    const r = JSON.parse(line);
    const headers = Object.fromEntries(Object.entries(r.headers).map(([k, v]) => [k, Buffer.from(v, "base64")]));
    const value = await kinds[r.topic.split("-")[1]].deserialize(r.topic, Buffer.from(r.value, "base64"), headers);
    if (/-(avro|json)-payload$/.test(r.topic)) {
      // Its own validator does not know the draft of JSON Schema that the client for Go writes.
      const other = new kafkajs.SchemaRegistry({ host: url }, { JSON: { ajvInstance: new (require("ajv/dist/2020"))() } });
      assert.deepEqual({ ...(await other.decode(Buffer.from(r.value, "base64"))) }, { ...value });
    }
    console.log(r.topic, value.id, String(value.cents));
  }
}

await { calls, write, read }[mode]();
