/**
 * A client inside the cluster: an idempotent producer with acks=all that never stops, and at the end the check of its history: every record that was acknowledged is there
 * once, in order. GET /status tells how it goes, POST /finish ends it and answers with the verdict.
 * POST /moved?name=N&address=A overrides an entry of the pod's hosts file, which Kubernetes cannot change.
 */
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { connect } from "node:net";
import { connect as connectTls } from "node:tls";
import kafkajs from "kafkajs";

const { Kafka, logLevel } = kafkajs;
const {
  BOOTSTRAP = "",
  TOPIC = "history",
  PARTITIONS = "6",
  REPLICAS = "-1",
  RATE = "60",
  BYTES = "100",
  PORT = "8081",
  LOGIN = "",
  ANSWER_MS = "5000",
} = process.env;
/** Of the folder LOGIN, a mounted Secret: whom to trust, and who we are. */
const login = (file) => (existsSync(`${LOGIN}/${file}`) ? readFileSync(`${LOGIN}/${file}`, "utf8") : null);
const partitions = Number(PARTITIONS);
/** The library's own word for "try again" is trusted for what was tried; what it gives up on is counted against us. */
const RETRY = { initialRetryTime: 50, maxRetryTime: 500, retries: 10_000, factor: 0.2, multiplier: 1.5 };

const startedMs = Date.now();
const told = new Map();
const note = (what) => told.set(what, (told.get(what) ?? 0) + 1);

/** Addresses by host name, from POST /moved. */
const moved = new Map();

/** A connection whose answer is late ends, as with Java's client and librdkafka. kafkajs would ask a broker that is lost with its machine for minutes. */
function socketFactory({ host, port, ssl, onConnect }) {
  const to = { host: moved.get(host) ?? host, port };
  const socket = ssl ? connectTls({ ...to, servername: host, ...ssl }, onConnect) : connect(to, onConnect);
  let askedMs = null;
  const write = socket.write.bind(socket);
  socket.write = (...bytes) => {
    askedMs ??= Date.now();
    return write(...bytes);
  };
  socket.on("data", () => (askedMs = null));
  const watch = setInterval(() => {
    if (!finishing && askedMs !== null && Date.now() - askedMs > Number(ANSWER_MS))
      socket.destroy(new Error("no answer in time"));
  }, 100);
  socket.on("close", () => clearInterval(watch));
  return socket;
}

const kafka = new Kafka({
  clientId: "history",
  socketFactory,
  brokers: BOOTSTRAP.split(","),
  ...(LOGIN === ""
    ? {}
    : {
        ssl: login("ca.crt") !== null && { ca: [login("ca.crt")] },
        sasl: {
          mechanism: login("mechanism") ?? "scram-sha-512",
          username: login("username"),
          password: login("password"),
        },
      }),
  connectionTimeout: 1_000,
  requestTimeout: Number(ANSWER_MS),
  retry: RETRY,
  logLevel: logLevel.ERROR,
  logCreator:
    () =>
    ({ log }) =>
      note(`${log.message}${log.error === undefined ? "" : `: ${log.error}`}`.slice(0, 160)),
});

/** Of each partition: acknowledged numbers, where they went, and the longest time without an acknowledgement. */
const lanes = Array.from({ length: partitions }, () => ({
  next: 0,
  acked: [],
  failed: [],
  lastMs: 0,
  gapMs: 0,
  gapAtMs: 0,
}));
const filler = "x".repeat(Number(BYTES));
let finishing = false;
let firstAckMs = null;
let phase = "connecting";
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

async function again(what, run) {
  for (;;) {
    try {
      return await run();
    } catch (error) {
      note(`${what}: ${error.message}`.slice(0, 160));
      await sleep(200);
    }
  }
}

/** One record at a time and one call a partition, so that a gap is what a user of that partition sees. */
async function produce(lane, partition) {
  const producer = kafka.producer({
    idempotent: true,
    maxInFlightRequests: 1,
    allowAutoTopicCreation: false,
    retry: RETRY,
  });
  await again("producer", () => producer.connect());
  const everyMs = (1_000 * partitions) / Number(RATE);
  for (let dueMs = Date.now(); !finishing; dueMs += everyMs) {
    const waitMs = dueMs - Date.now();
    if (waitMs > 0) await sleep(waitMs);
    else dueMs = Date.now();
    const number = lane.next++;
    try {
      const [answer] = await producer.send({
        topic: TOPIC,
        acks: -1,
        timeout: 30_000,
        messages: [{ partition, key: String(partition), value: `${number} ${filler}` }],
      });
      const nowMs = Date.now();
      firstAckMs ??= nowMs;
      lane.acked.push([number, Number(answer.baseOffset)]);
      if (lane.lastMs > 0 && nowMs - lane.lastMs > lane.gapMs)
        [lane.gapMs, lane.gapAtMs] = [nowMs - lane.lastMs, nowMs];
      lane.lastMs = nowMs;
    } catch (error) {
      lane.failed.push(number);
      note(`GIVEN UP: ${error.message}`.slice(0, 160));
    }
  }
  await producer.disconnect().catch(() => undefined);
}

/** @returns what stands against the history, in words */
async function judge() {
  const admin = kafka.admin();
  await again("admin", () => admin.connect());
  const ends = new Map(
    (await again("ends", () => admin.fetchTopicOffsets(TOPIC))).map(({ partition, high }) => [partition, Number(high)]),
  );
  await admin.disconnect();
  const found = lanes.map(() => new Map());
  const wrong = [];
  const consumer = kafka.consumer({ groupId: `judge-${startedMs}`, retry: RETRY, maxWaitTimeInMs: 200 });
  await again("consumer", () => consumer.connect());
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
  const read = new Map([...ends].map(([partition, end]) => [partition, end === 0]));
  await consumer.run({
    eachMessage: async ({ partition, message }) => {
      const [number, offset] = [Number(message.value.toString().split(" ")[0]), Number(message.offset)];
      // After a coordinator change, the consumer reads again from its committed offset.
      const before = found[partition].get(offset) ?? number;
      if (before !== number) wrong.push(`partition ${partition}: offset ${offset} had ${before}, then ${number}`);
      found[partition].set(offset, number);
      if (offset + 1 >= ends.get(partition)) read.set(partition, true);
    },
  });
  for (let i = 0; i < 1_200 && [...read.values()].includes(false); i++) await sleep(100);
  await consumer.disconnect().catch(() => undefined);
  for (const [partition, lane] of lanes.entries()) {
    if (!read.get(partition)) wrong.push(`partition ${partition} could not be read to its end`);
    const offsets = new Map();
    let last = -1;
    for (const [offset, number] of found[partition]) {
      if (offsets.has(number))
        wrong.push(`partition ${partition}: record ${number} twice, at ${offsets.get(number)} and ${offset}`);
      else if (number < last) wrong.push(`partition ${partition}: record ${number} after ${last}`);
      offsets.set(number, offset);
      last = Math.max(last, number);
    }
    const lost = lane.acked.filter(([number]) => !offsets.has(number));
    if (lost.length > 0)
      wrong.push(
        `partition ${partition}: ${lost.length} acknowledged records are lost, the first ${lost[0][0]} at offset ${lost[0][1]}`,
      );
  }
  return wrong;
}

function status() {
  const gap = lanes.reduce((a, b) => (b.gapMs > a.gapMs ? b : a));
  return {
    phase,
    acked: lanes.reduce((sum, lane) => sum + lane.acked.length, 0),
    failed: lanes.reduce((sum, lane) => sum + lane.failed.length, 0),
    longestGapMs: gap.gapMs,
    longestGapAt: gap.gapAtMs === 0 ? null : new Date(gap.gapAtMs).toISOString(),
    silentMs: Date.now() - Math.min(...lanes.map((lane) => lane.lastMs)),
    firstAckAt: firstAckMs,
    told: Object.fromEntries(told),
  };
}

async function main() {
  const admin = kafka.admin();
  await again("admin", () => admin.connect());
  await again("topic", () =>
    admin.createTopics({
      topics: [{ topic: TOPIC, numPartitions: partitions, replicationFactor: Number(REPLICAS) }],
      waitForLeaders: false,
    }),
  );
  await admin.disconnect();
  phase = "producing";
  return lanes.map(produce);
}

const running = main();
createServer(async (request, response) => {
  if (request.method === "POST" && request.url === "/mark") for (const lane of lanes) lane.gapMs = lane.gapAtMs = 0; // gaps count from here on
  const { pathname, searchParams } = new URL(request.url, "http://client");
  if (request.method === "POST" && pathname === "/moved")
    moved.set(searchParams.get("name"), searchParams.get("address"));
  if (request.method === "POST" && request.url === "/finish" && !finishing) {
    finishing = true;
    await Promise.all(await running);
    phase = "judging";
    const wrong = await judge();
    phase = "done";
    response.end(JSON.stringify({ ...status(), wrong }));
    return;
  }
  response.end(JSON.stringify(status()));
}).listen(Number(PORT));
process.on("SIGTERM", () => process.exit(0));
