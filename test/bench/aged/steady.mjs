/**
 * An idempotent producer and a committing consumer for each partition of the topic "steady". They run in their own
 * thread, so that generating a situation's load does not add to their latency.
 */
import { once } from "node:events";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { sleep } from "../lib/processes.mjs";
import { built, checked, Client, range, sum, until } from "./client.mjs";

const { buildBatch } = built("protocol/records/build-batch.js");
const { isIntact, readBatchHeader, splitBatches } = built("protocol/records/batch.js");
const { RecordCursor, recordsSection } = built("protocol/records/record-reader.js");

const TOPIC = "steady";
export const STEADY_PARTITIONS = 3;
const BATCH_RECORDS = 10;
const PAUSE_MS = 50;
const COMMIT_MS = 1000;
const FOREVER = { timeoutMs: Infinity, pauseMs: 50 };

/** `report` waits until all that was sent is consumed and committed, and returns the figures since the last report. */
export function startSteadyClients(brokers) {
  const worker = new Worker(import.meta.filename, { workerData: brokers });
  return {
    async report() {
      worker.postMessage(null);
      return (await once(worker, "message"))[0];
    },
    end: () => worker.terminate(),
  };
}

/** A value follows from its offset, so a lost, repeated or reordered record shows as a wrong value. */
const valueAt = (partition, offset) => Buffer.alloc(1024, `${partition}:${offset};`);
const noFigures = () => ({ produceMs: 0, endToEndMs: 0, commitMs: 0, verified: 0, wrong: 0 });
let figures = noFigures();
const noteLatency = (name, sinceMs) => (figures[name] = Math.max(figures[name], Date.now() - sinceMs));

/** Retries a request until it succeeds, and looks the broker up again after each failure. */
function routed(lookUp) {
  const client = new Client(workerData);
  let knownId = null;
  return (request) =>
    until(
      TOPIC,
      async () => {
        const id = knownId ?? (await lookUp(client));
        knownId = null;
        const result = await request(client, id);
        knownId = id;
        return result;
      },
      FOREVER,
    );
}

const toLeader = (partition) =>
  routed(async (client) => (await client.partitions(TOPIC)).find((one) => one.partitionIndex === partition).leaderId);

async function produce(state) {
  const atLeader = toLeader(state.partition);
  const { producerId, producerEpoch } = await atLeader(async (client, id) => checked(await client.initProducer(id)));
  for (; ; await sleep(PAUSE_MS)) {
    const [timestamp, sequence] = [Date.now(), state.sent];
    const records = range(BATCH_RECORDS).map((i) => ({
      key: null,
      value: valueAt(state.partition, sequence + i),
      timestamp,
    }));
    const batch = buildBatch(records, { producer: { id: producerId, epoch: producerEpoch, sequence } });
    state.sent += BATCH_RECORDS;
    await atLeader(async (client, id) =>
      checked({ errorCode: (await client.send(id, TOPIC, [state.partition], batch))[0] }),
    );
    noteLatency("produceMs", timestamp);
  }
}

async function consume(state) {
  const atLeader = toLeader(state.partition);
  for (;;) {
    const [response] = await atLeader((client, id) => client.read(id, TOPIC, [[state.partition, state.consumed]]));
    const records = response?.records ?? Buffer.alloc(0);
    for (const { position, bytes } of splitBatches(records).spans)
      verify(state, records.subarray(position, position + bytes));
  }
}

function verify(state, batch) {
  const header = readBatchHeader(batch);
  const isInPlace = header.baseOffset === state.consumed && isIntact(batch, 0, batch.length);
  const section = recordsSection(batch, header);
  for (const cursor = new RecordCursor(section, header.recordCount); cursor.next(); state.consumed++) {
    const value = section.subarray(cursor.valueAt, cursor.valueAt + cursor.valueBytes);
    figures[isInPlace && valueAt(state.partition, state.consumed).equals(value) ? "verified" : "wrong"]++;
  }
  noteLatency("endToEndMs", header.maxTimestamp);
}

async function commit(state) {
  const group = `steady-${state.partition}`;
  const atCoordinator = routed(async (client) => (await client.coordinators([group], 0))[0].nodeId);
  for (; ; await sleep(COMMIT_MS)) {
    const [startMs, offset] = [Date.now(), state.consumed];
    await atCoordinator(async (client, id) =>
      checked({ errorCode: await client.commit(id, group, TOPIC, [state.partition], offset) }),
    );
    state.committed = offset;
    noteLatency("commitMs", startMs);
  }
}

if (!isMainThread) {
  const states = range(STEADY_PARTITIONS).map((partition) => ({ partition, sent: 0, consumed: 0, committed: 0 }));
  for (const state of states) for (const loop of [produce, consume, commit]) void loop(state);
  parentPort.on("message", async () => {
    const targets = states.map(({ sent }) => Math.max(1, sent));
    const missing = () => sum(states.map(({ committed }, i) => Math.max(0, targets[i] - committed)));
    for (const endMs = Date.now() + 60_000; missing() > 0 && Date.now() < endMs;) await sleep(PAUSE_MS);
    parentPort.postMessage({ ...figures, missing: missing() });
    figures = noFigures();
  });
}
