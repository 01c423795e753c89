/**
 * The Kafka protocol, in the oldest versions that Java client 4.3 supports. A handler parses its request and returns
 * `write`, which encodes the response, and `isReady` if the response is delayed.
 */
import { checkCrc, checkRecords, recordCount } from "./batch.mjs";
import { announceTopic, topics, topicsAreKnown } from "./replication.mjs";

const UNKNOWN_TOPIC = 3,
  UNSUPPORTED_VERSION = 35,
  EARLIEST = -2;
const RESPONSE_BYTES = 2 << 20;
/** The version and handler of each API key. */
const APIS = new Map([
  [0, [3, produce]],
  [1, [4, fetch]],
  [2, [1, listOffsets]],
  [3, [4, metadata]],
  [18, [0, apiVersions]],
  [19, [2, createTopics]],
  [20, [1, deleteTopics]],
  [22, [0, initProducerId]],
]);

const waiting = new Set(); // clients with open requests
let producers = 0;

export function serve(link, cluster, wake) {
  const client = { link, open: [] };
  link.socket.on("close", () => waiting.delete(client));
  link.onFrame = (request) => {
    const key = request.i16(),
      version = request.i16(),
      id = request.i32();
    request.skip(Math.max(0, request.i16())); // client id
    if (!APIS.has(key)) return void link.socket.destroy();
    const { isReady, write } = APIS.get(key)[1](request, link, cluster, version);
    client.open.push({ id, isReady, write });
    waiting.add(client);
    wake();
  };
}

/** Sends the responses that are ready, in the order of their requests. */
export function respond() {
  for (const client of waiting) {
    const { link, open } = client;
    while (open.length > 0 && (open[0].isReady === null || open[0].isReady())) {
      const { id, write } = open.shift();
      link.begin().i32(id);
      write();
      link.end();
    }
    link.flush();
    if (open.length === 0) waiting.delete(client);
  }
}

/** Parses topics and partitions. `item` parses the remaining fields; its replica is undefined if it is unknown. */
function byTopic(request, item) {
  return request.array(() => {
    const name = request.string(),
      replicas = topics.get(name);
    return {
      name,
      items: request.array(() => {
        const index = request.i32();
        return item(index, replicas?.[index]);
      }),
    };
  });
}

/** Encodes topics and partitions: index, error code, and the fields that `item` adds. */
function writeByTopic(out, asked, item) {
  out.array(asked, ({ name, items }) =>
    out.string(name).array(items, (one) => {
      out.i32(one.index).i16(one.replica === undefined ? UNKNOWN_TOPIC : 0);
      item(one);
    }),
  );
}

/** Treats every request as acks=all. */
function produce(request, out) {
  request.string(); // transactional id
  request.skip(6); // acks, timeout
  const asked = byTopic(request, (index, replica) => {
    const batch = request.bytes();
    if (replica === undefined) return { index, replica, base: -1, end: -1 };
    checkCrc(batch);
    checkRecords(batch);
    const base = replica.end,
      producer = batch.readInt32BE(47),
      sequence = batch.readInt32BE(53);
    if (producer >= 0 && sequence !== (replica.sequences.get(producer) ?? 0))
      throw new Error("a sequence is out of order");
    replica.sequences.set(producer, sequence + recordCount(batch));
    replica.appendAsLeader(batch);
    return { index, replica, base, end: replica.end };
  });
  return {
    isReady: () => asked.every(allCommitted),
    write: () => (writeByTopic(out, asked, ({ base }) => out.i64(base).i64(-1)), out.i32(0)),
  };
}

const isCommitted = ({ replica, end }) => replica === undefined || replica.highWatermark >= end;
const allCommitted = ({ items }) => items.every(isCommitted);
const hasRecords = ({ replica, offset }) => replica === undefined || replica.highWatermark > offset;
const anyRecords = ({ items }) => items.some(hasRecords);

function fetch(request, out) {
  request.skip(4); // replica
  const deadline = Date.now() + request.i32();
  request.skip(9); // min bytes, max bytes, isolation level
  const asked = byTopic(request, (index, replica) => ({
    index,
    replica,
    offset: request.i64(),
    maxBytes: request.i32(),
  }));
  return {
    isReady: () => asked.some(anyRecords) || Date.now() >= deadline,
    write: () =>
      writeByTopic(out.i32(0), asked, ({ replica, offset, maxBytes }) => {
        const end = replica?.highWatermark ?? -1;
        out.i64(end).i64(end).i32(-1); // high watermark, last stable offset, aborted transactions
        if (offset >= end) out.i32(0);
        else replica.send(out, replica.find(offset), replica.find(end), Math.min(maxBytes, RESPONSE_BYTES - out.at));
      }),
  };
}

function listOffsets(request, out) {
  request.skip(4); // replica
  const asked = byTopic(request, (index, replica) => ({ index, replica, time: request.i64() }));
  return immediately(() =>
    writeByTopic(out, asked, ({ replica, time }) =>
      out.i64(-1).i64(time === EARLIEST ? 0 : (replica?.highWatermark ?? -1)),
    ),
  );
}

function metadata(request, out, { nodes }) {
  const isAll = request.buffer.readInt32BE(request.at) < 0;
  const names = isAll ? [...topics.keys()] : request.array(() => request.string());
  const allNodes = () => out.array(nodes, ({ id }) => out.i32(id));
  return immediately(() => {
    out
      .i32(0)
      .array(nodes, ({ id, port }) => out.i32(id).string("127.0.0.1").i32(port).i16(-1))
      .string("floor")
      .i32(nodes[0].id);
    out.array(names, (name) =>
      out
        .i16(topics.has(name) ? 0 : UNKNOWN_TOPIC)
        .string(name)
        .i8(0)
        .array(topics.get(name) ?? [], ({ index, leader }) => {
          out.i16(0).i32(index).i32(leader);
          allNodes(); // replicas
          allNodes(); // in sync
        }),
    );
  });
}

/** A client tries its newest version first, and retries with the listed one after the error. */
function apiVersions(request, out, cluster, asked) {
  return immediately(() =>
    out
      .i16(asked > 0 ? UNSUPPORTED_VERSION : 0)
      .array([...APIS], ([key, [version]]) => out.i16(key).i16(version).i16(version)),
  );
}

function createTopics(request, out) {
  const names = request.array(() => {
    const name = request.string();
    announceTopic(name, request.i32());
    request.skip(6); // replicas, and an empty list of assignments
    request.array(() => [request.string(), request.string()]); // settings
    return name;
  });
  return { isReady: topicsAreKnown, write: () => out.i32(0).array(names, (name) => out.string(name).i16(0).i16(-1)) };
}

function deleteTopics(request, out) {
  const names = request.array(() => request.string());
  for (const name of names) announceTopic(name, 0);
  return { isReady: topicsAreKnown, write: () => out.i32(0).array(names, (name) => out.string(name).i16(0)) };
}

function initProducerId(request, out, { self }) {
  return immediately(() =>
    out
      .i32(0)
      .i16(0)
      .i64(self.id * 1e6 + producers++)
      .i16(0),
  );
}

const immediately = (write) => ({ isReady: null, write });
