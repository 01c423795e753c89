/**
 * Followers pull. The leader tracks what it has sent, so a fetch lists only the partitions synced since the last one.
 *
 *   follower ──FETCH: new fetches, [partition, synced end]──▶ leader
 *            ◀──RECORDS: [partition, high watermark, batches]──        completes one fetch
 *            ◀──TOPIC: name, first id, partitions (0: delete)──        sent by the first node, answered with DONE
 */
import { batchBytes, checkCrc } from "./batch.mjs";
import { commits, Partition } from "./storage.mjs";
import { connect, listen } from "./wire.mjs";

const FETCH = 0,
  RECORDS = 1,
  TOPIC = 2,
  DONE = 3;
const RESPONSE_BYTES = 1 << 20;
const FETCHES_IN_FLIGHT = 2;
/** How long a new high watermark waits for records to carry it. */
const WATERMARK_DELAY_MS = 500;

export const topics = new Map(); // name → replicas
const replicas = new Map(); // by id
const followers = [],
  leaders = [];
let cluster,
  wake,
  nextId = 0;

class Replica extends Partition {
  highWatermark = 0;
  sent = [0, 0]; // batches sent to each follower
  reported = [0, 0]; // synced offset of each follower
  sequences = new Map(); // next sequence number by producer id

  constructor(id, name, index) {
    super(id, `${cluster.dir}/${name}-${index}.log`);
    this.index = index;
    this.leader = cluster.nodes[index % cluster.nodes.length].id;
  }

  appendAsLeader(batch) {
    batch.writeUIntBE(this.end, 2, 6);
    this.append(batch);
    for (const follower of followers) follower.withRecords.add(this);
  }

  /** Advances the high watermark after a replica has synced. */
  advance() {
    const least = Math.min(this.synced, this.reported[0], this.reported[1]);
    if (this.leader !== cluster.self.id || least <= this.highWatermark) return;
    this.highWatermark = least;
    for (const follower of followers) follower.onWatermark(this);
  }
}

/** The leader's state for one follower. */
class Follower {
  fetches = 0;
  topicsOpen = 0;
  withRecords = new Set();
  withWatermark = new Set();
  dueMs = Infinity;

  constructor(link, slot) {
    this.link = link;
    this.slot = slot;
    link.onFrame = (frame) => this.#onFrame(frame);
  }

  #onFrame(frame) {
    wake();
    if (frame.i8() === DONE) return void this.topicsOpen--;
    this.fetches += frame.i8();
    for (let left = frame.i32(); left > 0; left--) {
      const replica = replicas.get(frame.i32()),
        synced = frame.i64();
      if (replica === undefined) continue;
      replica.reported[this.slot] = synced;
      replica.advance();
    }
  }

  onWatermark(replica) {
    this.withWatermark.add(replica);
    if (this.dueMs < Infinity) return;
    this.dueMs = Date.now() + WATERMARK_DELAY_MS;
  }

  feed() {
    const { link, slot, withRecords, withWatermark } = this;
    while (this.fetches > 0 && (withRecords.size > 0 || (withWatermark.size > 0 && Date.now() >= this.dueMs))) {
      if (link.at >= RESPONSE_BYTES) link.flush();
      this.fetches--;
      for (const replica of withRecords) withWatermark.add(replica);
      link.begin().i8(RECORDS).i32(withWatermark.size);
      for (const replica of withWatermark) {
        link.i32(replica.id).i64(replica.highWatermark);
        replica.sent[slot] = replica.send(
          link,
          replica.sent[slot],
          replica.addresses.length,
          2 * RESPONSE_BYTES - link.at,
        );
        if (replica.sent[slot] === replica.addresses.length) withRecords.delete(replica);
      }
      link.end();
      withWatermark.clear();
      this.dueMs = Infinity;
    }
    link.flush();
  }
}

/** A follower's state for one leader. */
class Leader {
  fetches = 0; // at the leader, or held until their records are synced
  responses = []; // not synced yet: {commit, replicas}

  constructor(link) {
    this.link = link;
    link.onFrame = (frame) => this.#onFrame(frame);
  }

  #onFrame(frame) {
    wake();
    if (frame.i8() === TOPIC) {
      setTopic(frame.string(), frame.i32(), frame.i32());
      return void this.link.begin().i8(DONE).end();
    }
    const appended = [];
    for (let left = frame.i32(); left > 0; left--) {
      const replica = replicas.get(frame.i32()),
        highWatermark = frame.i64(),
        batches = frame.bytes();
      if (replica === undefined) continue;
      replica.highWatermark = highWatermark;
      for (let at = 0; at < batches.length;) {
        const batch = batches.subarray(at, (at += batchBytes(batches, at)));
        checkCrc(batch);
        if (batch.readUIntBE(2, 6) !== replica.end) throw new Error("a gap in the offsets");
        replica.append(batch);
      }
      if (batches.length > 0) appended.push(replica);
    }
    if (appended.length > 0) this.responses.push({ commit: commits.begun + 1, replicas: appended });
    else this.fetches--;
  }

  fetch() {
    const { link, responses } = this;
    const synced = [];
    while (responses.length > 0 && responses[0].commit <= commits.done) {
      const response = responses.shift();
      synced.push(...response.replicas);
      this.fetches--;
    }
    const more = Math.max(0, FETCHES_IN_FLIGHT - this.fetches);
    if (more > 0 || synced.length > 0)
      link
        .begin()
        .i8(FETCH)
        .i8(more)
        .array(synced, (one) => link.i32(one.id).i64(one.synced))
        .end();
    this.fetches += more;
    link.flush();
  }
}

function setTopic(name, firstId, count) {
  for (const replica of topics.get(name) ?? []) {
    replicas.delete(replica.id);
    for (const follower of followers) (follower.withRecords.delete(replica), follower.withWatermark.delete(replica));
    replica.remove();
  }
  topics.delete(name);
  if (count > 0)
    topics.set(
      name,
      Array.from({ length: count }, (_, i) => new Replica(firstId + i, name, i)),
    );
  for (const replica of topics.get(name) ?? []) replicas.set(replica.id, replica);
}

/** On the first node: creates a topic on all nodes, or with 0 partitions deletes it. */
export function announceTopic(name, count) {
  setTopic(name, nextId, count);
  for (const follower of followers) {
    follower.link.begin().i8(TOPIC).string(name).i32(nextId).i32(count).end();
    follower.topicsOpen++;
  }
  nextId += count;
}

export const topicsAreKnown = () => followers.every((follower) => follower.topicsOpen === 0);

/** Sends pending fetches and records to the other nodes. */
export function replicate() {
  for (const leader of leaders) leader.fetch();
  for (const follower of followers) follower.feed();
}

/** @param onEvent schedules `replicate`. @param onReady called when both followers are connected */
export function startReplication(settings, onEvent, onReady) {
  cluster = settings;
  wake = onEvent;
  listen(cluster.self.peerPort, (link) => {
    if (followers.push(new Follower(link, followers.length)) === 2) onReady();
  });
  for (const node of cluster.nodes)
    if (node !== cluster.self) connect(node.peerPort, (link) => leaders.push(new Leader(link)));
}
