/** Clients that strain a broker's memory. */
import { sleep } from "../lib/processes.mjs";
import { endOf } from "../lib/raw-client.mjs";
import { built, Client, MIB, range, sum, until } from "./client.mjs";
import { BATCH_BYTES } from "./logs.mjs";

const { buildBatch } = built("protocol/records/build-batch.js");

export const WIDE_PARTITIONS = 50;
const CONNECTIONS = 32;
const KEYS_PER_LOOKUP = 25;
const SLOW_READER_MS = 3000;

export const oneRecord = (options, value = Buffer.from("x")) =>
  buildBatch([{ key: null, value, timestamp: Date.now() }], options);

/** Reads each partition from `from` until at least `end`. @returns the MiB of whole batches that arrived */
export async function readRange(client, topic, [id, partitions], from, end) {
  const offsets = new Map(partitions.map((partition) => [partition, from]));
  let batches = 0;
  while (offsets.size > 0) {
    for (const { partitionIndex, records } of await client.read(id, topic, offsets)) {
      const next = endOf(records);
      if (next === null) continue;
      batches += Number(next) - offsets.get(partitionIndex);
      offsets.delete(partitionIndex); // as in the Java client, a partition that was served moves to the end
      if (next < end) offsets.set(partitionIndex, Number(next));
    }
  }
  return (batches * BATCH_BYTES) / MIB;
}

async function withClients(clients, work) {
  try {
    return await Promise.all(clients.map(work));
  } finally {
    for (const client of clients) client.close();
  }
}

/** All consumers fetch from one broker at the same moment, and leave their first response unread for a while. */
export async function replay(cluster, consumers, end) {
  const [leader] = await cluster.client.leaders("replay");
  const brokers = cluster.tlsPorts.map((port) => `127.0.0.1:${port}`);
  const clients = range(consumers).map(() => new Client(brokers, { ca: cluster.ca }));
  const links = [];
  for (const client of clients) links.push(await client.link(brokers[leader[0] - 1]));
  const served = await withClients(clients, (client, i) => {
    links[i].socket.pause();
    setTimeout(() => links[i].socket.resume(), SLOW_READER_MS);
    return readRange(client, "replay", leader, 0, end);
  });
  return { consumers, servedMib: sum(served) };
}

/**
 * Calls `attempt` on many connections until it has returned `count` error codes, or the time is over.
 * Nothing that was rejected is retried.
 */
async function flood(cluster, { count, limitMs }, attempt) {
  const facts = { accepted: 0, rejected: 0, errorCodes: {} };
  const endMs = performance.now() + limitMs;
  let serial = 0;
  await withClients(
    range(CONNECTIONS).map(() => new Client(cluster.brokers)),
    async (client) => {
      while (facts.accepted + facts.rejected < count && performance.now() < endMs) {
        for (const code of await attempt(client, serial++)) {
          facts[code === 0 ? "accepted" : "rejected"]++;
          if (code !== 0) facts.errorCodes[code] = (facts.errorCodes[code] ?? 0) + 1;
        }
      }
    },
  );
  return facts;
}

function floodCoordinators(cluster, size, keyType, request) {
  return flood(cluster, size, async (client, serial) => {
    const numbers = range(KEYS_PER_LOOKUP)
      .map((i) => serial * KEYS_PER_LOOKUP + i)
      .filter((n) => n < size.count);
    if (numbers.length === 0) return sleep(50).then(() => []);
    const keys = numbers.map((n) => `abandoned-${String(n).padStart(8, "0")}-0000-4000-8000-000000000000`);
    const coordinators = await until("coordinators", () => client.coordinators(keys, keyType));
    return Promise.all(coordinators.map(({ nodeId, key }) => request(client, nodeId, key)));
  });
}

export const abandonGroups = (cluster, size) =>
  floodCoordinators(cluster, size, 0, (client, id, group) =>
    client.commit(id, group, "wide", range(WIDE_PARTITIONS), 0),
  );

export const abandonTransactionalIds = (cluster, size) =>
  floodCoordinators(cluster, size, 1, async (client, id, key) => (await client.initProducer(id, key)).errorCode);

/** Each request has a new producer id and writes to all partitions of one leader. Counts are of producer entries. */
export async function abandonProducers(cluster, size) {
  const leaders = await cluster.client.leaders("wide");
  return flood(cluster, size, async (client, serial) => {
    const [id, partitions] = leaders[serial % leaders.length];
    const { errorCode, producerId, producerEpoch } = await client.initProducer(id);
    if (errorCode !== 0) return partitions.map(() => errorCode);
    return client.send(
      id,
      "wide",
      partitions,
      oneRecord({ producer: { id: producerId, epoch: producerEpoch, sequence: 0 } }),
    );
  });
}

/** Sends one broker small batches that decompress to 48 MiB each, in every codec. */
export async function sendCompressible(cluster, size) {
  const [[id, partitions]] = await cluster.client.leaders("wide");
  const records = (count) =>
    range(count).map(() => ({ key: null, value: Buffer.alloc(MIB / 16), timestamp: Date.now() }));
  // Snappy compresses at most 21 times, so its batch has 16 MiB to stay below max.message.bytes.
  const batches = ["gzip", "snappy", "lz4", "zstd"].map((codec) =>
    buildBatch(records(codec === "snappy" ? 256 : 768), { codec }),
  );
  return flood(cluster, size, (client, serial) =>
    client.send(id, "wide", [partitions[serial % partitions.length]], batches[serial % batches.length]),
  );
}
