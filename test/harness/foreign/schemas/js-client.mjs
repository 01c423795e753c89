/** What the two clients for JavaScript share: they serialize, and kafkajs carries their records. See main.mjs. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import kafkajs from "kafkajs";

export const job = JSON.parse(readFileSync(0, "utf8"));
/** Loads from the folder that the client is installed in. */
export const load = createRequire(join(process.argv[2], "package.json"));
export const textOf = (file) => readFileSync(join(job.files, file), "utf8");

/**
 * @param serialize gets a write of the job, and returns its message
 * @param refusalOf gets what that throws, and returns the registry's HTTP status, if it is the registry's
 * @param deserialize gets a read of the job and a message, and returns its value
 */
export async function run({ serialize, refusalOf, deserialize }) {
  const kafka = new kafkajs.Kafka({ brokers: job.brokers.split(","), logLevel: kafkajs.logLevel.NOTHING });
  const results = [];
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  for (const write of job.writes) {
    try {
      await producer.send({ topic: write.topic, messages: [await serialize(write)] });
      results.push("written");
    } catch (error) {
      results.push(refusalOf(error) ?? String(error.stack));
    }
  }
  await producer.disconnect();
  const messages = await fetchAll(kafka);
  for (const read of job.reads) {
    const values = [];
    for (const message of messages.get(read.topic))
      values.push(await deserialize(read, message).catch((error) => String(error.stack)));
    results.push(values);
  }
  console.log(JSON.stringify(results));
}

async function fetchAll(kafka) {
  const messages = new Map(job.reads.map(({ topic }) => [topic, []]));
  if (messages.size === 0) return messages;
  const consumer = kafka.consumer({ groupId: `reader-${process.pid}`, maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topics: [...messages.keys()], fromBeginning: true });
  await new Promise((done, fail) => {
    const eachMessage = async ({ topic, message }) => {
      messages.get(topic).push(message);
      if (job.reads.every(({ topic, count }) => messages.get(topic).length >= count)) done();
    };
    consumer.run({ eachMessage, autoCommit: false }).catch(fail);
  });
  await consumer.disconnect();
  return messages;
}
