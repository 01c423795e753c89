// Creates the topics of `unchecked` in made-by.sh. No command assigns the replicas of a new topic.
//   made-by.mjs BUILD
import { createRequire } from "node:module";
import { join } from "node:path";

const { Kafka } = createRequire(join(process.argv[2], "package.json"))("kafkajs");
const admin = new Kafka({ brokers: ["127.0.0.1:20092"], logLevel: 0 }).admin();
const topic = (topic, assignment, configs = {}) => ({
  topic,
  replicaAssignment: assignment.map((replicas, partition) => ({ partition, replicas })),
  configEntries: Object.entries(configs).map(([name, value]) => ({ name, value })),
});
await admin.connect();
await admin.createTopics({
  topics: [
    topic("orders", [[1, 2, 3], [2, 3, 1], [3, 1, 2]], { "segment.ms": "100" }),
    topic("prices", [[1, 2, 3]], { "cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0" }),
    topic("intact", [[1, 3]]),
    topic("alone", [[1, 3]], { "min.insync.replicas": "1" }),
    topic("short", [[1, 3]]),
    topic("torn", [[2, 3]]),
    topic("lost", [[2, 3]]),
    topic("lax", [[2, 3]], { "kontiki.acks.durable": "false" }),
  ],
});
await admin.disconnect();
