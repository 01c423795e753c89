/**
 * One kind of heavy client of broker 1, in a process of its own.
 *
 *   heavy.mjs KIND OPTIONS_AS_JSON
 *
 * It prints the event "ready" when the load has built up, and answers each line of input with the totals so far.
 */
import { createInterface } from "node:readline";
import { built, checked, range, until } from "../aged/client.mjs";
import { oneRecord } from "../aged/loads.mjs";
import { sleep } from "../lib/processes.mjs";
import { Connection, fetchRepeatedly } from "./connections.mjs";

const { buildBatch } = built("protocol/records/build-batch.js");

const BACKOFF_MS = 200;
/** A smaller fetch response has only headers. */
const RESPONSE_WITH_RECORDS_BYTES = 4_096;
const FLOOD = { connections: 8, inFlight: 16 };

const [kind, json] = process.argv.slice(2);
const options = JSON.parse(json);
const { port, topic, partitions = 1, clients } = options;

/** `completed` counts operations, and `errors` counts error responses and lost connections. */
const totals = { completed: 0, errors: 0, bytes: 0, lastError: "" };
const servedClients = new Set();
const emit = (event) => console.log(JSON.stringify(event));

function complete(client, bytes = 0) {
  totals.completed++;
  totals.bytes += bytes;
  servedClients.add(client);
}

function fail(error) {
  totals.errors++;
  totals.lastError = error.message;
}

/** Repeats `work` until the process ends, and backs off after an error. */
async function repeat(work) {
  for (;;) await work().catch((error) => (fail(error), sleep(BACKOFF_MS)));
}

/** Keeps `inFlight` operations running on each of `count` connections. An operation returns an error code. */
function onConnections({ connections, inFlight = 1 }, operation) {
  for (const client of range(connections)) {
    void repeat(async () => {
      const connection = await Connection.open(port, options.bytesPerSecond);
      const loop = async () => {
        for (;;) {
          const errorCode = await operation(connection, client);
          if (errorCode === 0) complete(client, options.recordBytes);
          else fail(new Error(`error code ${errorCode}`));
        }
      };
      await Promise.all(range(inFlight).map(loop)).finally(() => connection.close());
    });
  }
}

/** Runs at full speed for `rampCount` attempts or `rampMs`, and then at `perSecond`. Resolves when the ramp ends. */
async function flood(operation) {
  const { rampCount, rampMs, perSecond } = options;
  const intervalMs = (1000 * FLOOD.connections * FLOOD.inFlight) / perSecond;
  const endMs = performance.now() + rampMs;
  const isRamping = () => totals.completed + totals.errors < rampCount && performance.now() < endMs;
  onConnections(FLOOD, async (connection) => {
    if (!isRamping()) await sleep(2 * Math.random() * intervalMs);
    return operation(connection);
  });
  while (isRamping()) await sleep(100);
}

const send = async (connection, partition, batch) => (await connection.send(1, topic, [partition], batch))[0];

const KINDS = {
  consumers() {
    for (const client of range(clients)) {
      const onResponse = (bytes) => bytes > RESPONSE_WITH_RECORDS_BYTES && complete(client);
      const fetch = () => fetchRepeatedly({ ...options, partitions }, (bytes) => (totals.bytes += bytes), onResponse);
      void sleep(client * (options.staggerMs ?? 0)).then(() => repeat(fetch));
    }
  },

  producers() {
    const batch = oneRecord({}, Buffer.alloc(options.recordBytes, "x"));
    onConnections({ connections: clients, inFlight: options.inFlight }, (connection) => send(connection, 0, batch));
  },

  "compressed-producers"() {
    const click = (i) => Buffer.from(JSON.stringify({ user: i, event: "click", page: `/some/where/${i}` }));
    const records = range(10).map((i) => ({ key: null, value: click(i), timestamp: Date.now() }));
    const batch = buildBatch(records, { codec: "gzip" });
    onConnections({ connections: clients }, async (connection, client) => {
      await sleep(2 * Math.random() * options.pauseMs);
      return send(connection, client % partitions, batch);
    });
  },

  /** All clients connect at the same moment, at most once a second, and leave after one request. */
  storm() {
    async function visit(client) {
      const connection = await Connection.open(port);
      await connection.ask(1, "metadata", { topics: [] }).finally(() => connection.close());
      complete(client);
    }
    void repeat(() => Promise.all([sleep(1000), ...range(clients).map((client) => visit(client).catch(fail))]));
  },

  "short-lived-producers": () =>
    flood(async (connection) => {
      const { errorCode, producerId: id, producerEpoch: epoch } = await connection.initProducer(1);
      return errorCode !== 0 ? errorCode : send(connection, 0, oneRecord({ producer: { id, epoch, sequence: 0 } }));
    }),

  async "transactional-ids"() {
    const first = await Connection.open(port);
    const isReady = async (id) => {
      await first.coordinators([id], 1);
      return checked(await first.initProducer(1, id));
    };
    await until("the transaction coordinator", () => isReady("sink"));
    let serial = 0;
    await flood(async (connection) => {
      const id = `orders-enriched-sink-${process.pid}-${serial % 8}-${serial++ >> 3}`;
      return (await connection.initProducer(1, id)).errorCode;
    });
  },
};

createInterface({ input: process.stdin })
  .on("line", () => emit({ event: "totals", ...totals, servedClients: servedClients.size, atMs: performance.now() }))
  .on("close", () => process.exit());
await KINDS[kind]();
emit({ event: "ready" });
