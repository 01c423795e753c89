/** What noting and reading events costs a controller when a broker with 100,000 partitions is fenced. Run after a build: npm run bench -- event-storm [partitions per topic] */
import { createRequire } from "node:module";
import "../arguments.mjs";

const require = createRequire(import.meta.url);
const { select } = require("../../../dist/broker/server/events/filter-by-query.js");
const brokers = require("../../../dist/controller/coordination/decide/broker-lifecycle-records.js");
const { START } = require("../../../dist/controller/coordination/decide/partition-change.js");
const { decideCreateTopics } = require("../../../dist/controller/coordination/decide/topics.js");
const { noteMetadata } = require("../../../dist/controller/coordination/events/events-from-metadata-changes.js");
const { ChangeLog } = require("../../../dist/controller/metadata/change-log.js");
const { ClusterImage } = require("../../../dist/controller/metadata/image-implementation.js");
const { replay } = require("../../../dist/controller/metadata/replay.js");
const { EventRing } = require("../../../dist/platform/world/event-ring.js");

const PARTITIONS = 100_000;
const BLOCK = 1_500;
const perTopic = Number(process.argv[2] ?? 10);
const idOf = (kind, n) => `${kind}${String(n).padStart(21, "0")}`;
let uuids = 0;
const context = {
  defaults: { brokerId: null, given: () => null },
  setting: () => null,
  below: (end) => uuids % end,
  uuid: () => idOf("t", uuids++),
};
let image = ClusterImage.empty;
const commit = (records, changes) => (image = replay(image, records, image.position + 1n, changes));

commit([
  { kind: "cluster", clusterId: "c" },
  { kind: "feature-level", level: 1 },
]);
for (const nodeId of [1, 2, 3]) {
  const own = { nodeId, incarnation: idOf("i", nodeId), directories: [idOf("d", nodeId)], rack: null, lost: [] };
  const ask = { ...own, listeners: [], nodePort: { host: "h", port: 1 }, clusterId: "c", features: { min: 1, max: 1 } };
  commit(brokers.decideRegister(image, ask, "secret", brokers.REGISTER_START, BLOCK, context).records);
  commit(brokers.unfenceBlock(image, nodeId, { from: START, limit: BLOCK }, context).records);
}
while (image.partitionCount < PARTITIONS) {
  const topic = { name: `t${uuids}`, partitions: perTopic, replicationFactor: 3, assignments: [], configs: [] };
  commit(decideCreateTopics(image, { kind: "create-topics", topics: [topic], validateOnly: false }, context).records);
}

const heap = () => (globalThis.gc?.(), process.memoryUsage().heapUsed);
const cpuMs = (work) => {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
};
let ring = new EventRing({ wallMs: () => Date.now() });
const absences = new Map([[1, { kind: "broker-fenced", cause: "refused" }]]);
let [decidingMs, notingMs] = [0, 0];
for (let from = START; from !== null;) {
  const [before, changes] = [image, new ChangeLog()];
  decidingMs += cpuMs(() => {
    const block = brokers.fenceBlock(image, 1, { from, limit: BLOCK }, context);
    commit(block.records, changes);
    from = block.next;
  });
  notingMs += cpuMs(() => noteMetadata(ring, { before, after: image, changes, absences }));
}
console.log(`${image.partitionCount} partitions in ${image.topicCount} topics`);
console.log(`CPU to decide and replay: ${decidingMs.toFixed(0)} ms; to note the events: ${notingMs.toFixed(0)} ms`);
const query = { partition: -1, node: -1, ofNodes: true, ofPartitions: true, sinceMs: 0, limit: 200 };
for (const topic of ["t5", null]) {
  const ms = cpuMs(() => Array.from({ length: 50 }, () => select(ring, 1, { ...query, topic }))) / 50;
  const { length } = JSON.stringify(select(ring, 1, { ...query, topic }));
  console.log(`reading ${topic === null ? "all topics" : "one topic"}: ${ms.toFixed(2)} ms, ${length} bytes`);
}
const [entries, held] = [ring.partitionEntries().length, heap()];
ring = null;
console.log(`${entries} entries in ${((held - heap()) / 2 ** 20).toFixed(1)} MiB`);
