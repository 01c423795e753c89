/** @confluentinc/schemaregistry. It posts Protobuf as a descriptor. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { job, load, run, textOf } from "./js-client.mjs";

const sr = load("@confluentinc/schemaregistry");
const protobuf = load("@bufbuild/protobuf");
const { FileDescriptorSetSchema } = load("@bufbuild/protobuf/wkt");
const { VALUE } = sr.SerdeType;
const newClient = () => new sr.SchemaRegistryClient({ baseURLs: [job.registry] });
const DESERIALIZERS = { AVRO: sr.AvroDeserializer, PROTOBUF: sr.ProtobufDeserializer, JSON: sr.JsonDeserializer };

async function serialize({ topic, type, file, message, references, value, inHeader }) {
  const client = newClient();
  const headers = {};
  const options = inHeader ? { schemaIdSerializer: sr.HeaderSchemaIdSerializer } : {};
  if (type === "PROTOBUF") {
    const set = protobuf.fromBinary(FileDescriptorSetSchema, readFileSync(join(job.descriptors, `${file}.binpb`)));
    const descriptor = protobuf.createFileRegistry(set).getMessage(message);
    const serializer = new sr.ProtobufSerializer(client, VALUE, { ...options, autoRegisterSchemas: true });
    serializer.registry.add(descriptor);
    return { value: await serializer.serialize(topic, protobuf.fromJson(descriptor, value), headers), headers };
  }
  for (const { subject } of references) await client.register(subject, { schemaType: type, schema: textOf(subject) });
  await client.register(`${topic}-value`, { schemaType: type, schema: textOf(file), references });
  const Serializer = type === "AVRO" ? sr.AvroSerializer : sr.JsonSerializer;
  const serializer = new Serializer(client, VALUE, { ...options, useLatestVersion: true, validate: true });
  return { value: await serializer.serialize(topic, value, headers), headers };
}

async function deserialize({ topic, type }, { value, headers }) {
  const deserializer = new DESERIALIZERS[type](newClient(), VALUE, { validate: true });
  const read = await deserializer.deserialize(topic, value, headers);
  return type === "PROTOBUF" ? protobuf.toJson(deserializer.fileRegistry.getMessage(read.$typeName), read) : read;
}

await run({ serialize, deserialize, refusalOf: (error) => error.status });
