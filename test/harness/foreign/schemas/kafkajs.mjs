/** @kafkajs/confluent-schema-registry. It posts Protobuf as text. */
import { job, load, run, textOf } from "./js-client.mjs";

const { SchemaRegistry } = load("@kafkajs/confluent-schema-registry");
const registry = new SchemaRegistry({ host: job.registry });

await run({
  async serialize({ topic, type, file, references, value }) {
    for (const { subject } of references) await registry.register({ type, schema: textOf(subject) }, { subject });
    const { id } = await registry.register({ type, schema: textOf(file), references }, { subject: `${topic}-value` });
    return { value: await registry.encode(id, value) };
  },
  refusalOf: (error) => error.status,
  deserialize: (_, message) => registry.decode(message.value),
});
