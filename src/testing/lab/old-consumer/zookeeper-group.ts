/**
 * A group of Kafka's original high-level consumers (0.8 to 1.1), which had no coordinator. Whenever the members or the
 * topic change, each member rebalances independently:
 *
 * 1. It stops reading, commits its offsets, and releases its partitions.
 * 2. It reads the lists of members and partitions, and claims its share.
 * 3. If another member still owns one of them, it releases its claims, backs off, and restarts, for up to 4 attempts.
 * 4. It reads from the committed offsets.
 *
 * Owner znodes are ephemeral, so members that are connected to ZooKeeper never read the same partition. The protocol
 * has two weaknesses:
 *
 * - An isolated member keeps reading until it learns that its session has expired, although other members already own
 *   its partitions.
 * - After 4 failed attempts, a member reads nothing until the next change, and its share stays unread.
 *
 * Unlike the original, a member reads offsets only after claiming a partition, so that it cannot miss the last commit.
 */
import type { World } from "../../../platform/world/world.js";
import type { ZkResult, ZooKeeper } from "../../../controller/zookeeper/client/client.js";
import type { Counts, Group, Member } from "./measure-rebalance-cost.js";
import { OwnershipHistory, rangesOf } from "./ownership-history.js";

const GROUP = "/consumers/readers";
/** Each member and each owned partition has an ephemeral znode. */
const MEMBERS = `${GROUP}/ids`;
const ownerPath = (partition: number): string => `${GROUP}/owners/orders/${partition}`;
const offsetPath = (partition: number): string => `${GROUP}/offsets/orders/${partition}`;
export const TOPIC = "/brokers/topics/orders";

export const ATTEMPTS_MAX = 4;
const RETRY_MS = 100;

const encode = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));

/** Creates the znodes that brokers and earlier members would have left: the topic, offsets and parent paths. */
export async function createNodes(zookeeper: ZooKeeper, partitions: number): Promise<void> {
  const ids = Array.from({ length: partitions }, (_, partition) => partition);
  const parents = [
    ...["/consumers", GROUP, MEMBERS, `${GROUP}/owners`, `${GROUP}/owners/orders`],
    ...[`${GROUP}/offsets`, `${GROUP}/offsets/orders`, "/brokers", "/brokers/topics"],
  ];
  for (const path of parents) await zookeeper.create(path, encode(null));
  for (const partition of ids) await zookeeper.create(offsetPath(partition), encode(0));
  await zookeeper.create(TOPIC, encode({ version: 1, partitions: Object.fromEntries(ids.map((id) => [id, [1]])) }));
}

export class ZooKeeperGroup implements Group {
  readonly ownerships: OwnershipHistory;
  readonly assignedFor: string[] = [];
  readonly sessions: ZooKeeper[] = [];
  readonly tally = { rebalances: 0, failed: 0, gaveUp: 0 };

  constructor(
    readonly world: World,
    readonly connect: () => ZooKeeper,
    readonly backoffMs: number,
  ) {
    this.ownerships = new OwnershipHistory(world.clock);
  }

  join(): Promise<Member> {
    return Promise.resolve(new ZooKeeperMember(this.world, this.connect, this));
  }

  counts(): Promise<Counts> {
    const sum = (of: (counters: ZooKeeper["counters"]) => number): number =>
      this.sessions.reduce((total, { counters }) => total + of(counters), 0);
    return Promise.resolve({
      ...this.tally,
      requests: sum(({ requests, pings }) => requests + pings),
      sentBytes: sum(({ sentBytes }) => sentBytes),
      receivedBytes: sum(({ receivedBytes }) => receivedBytes),
      writes: sum(({ writes }) => writes),
      reads: sum(({ requests, writes }) => requests - writes),
      watchEvents: sum(({ events }) => events),
    });
  }
}

class SessionExpired extends Error {}

export class ZooKeeperMember implements Member {
  readonly name: string;
  #session: ZooKeeper;
  #owned: number[] = [];
  /** The group has changed since the last rebalance began. */
  #isStale = false;
  #isGone = false;
  #queue: Promise<void> = Promise.resolve();

  constructor(
    readonly world: World,
    readonly connect: () => ZooKeeper,
    readonly group: ZooKeeperGroup,
  ) {
    this.name = `readers_lab-${world.clock.wallMs()}-${Buffer.from(world.random.bytes(4)).toString("hex")}`;
    this.#session = this.#open();
    void this.#enqueue(() => this.#enter());
  }

  commit(): Promise<void> {
    return this.#enqueue(() => this.#commit(this.group.ownerships.positions(this.name)));
  }

  async leave(): Promise<void> {
    this.#isGone = true;
    await this.#enqueue(() => this.#commit(this.group.ownerships.end(this.name)));
    await this.#session.close(); // deletes the member's ephemeral owner znodes
  }

  crash(): void {
    this.#isGone = true;
    this.group.ownerships.end(this.name);
    this.#session.abandon();
  }

  #open(): ZooKeeper {
    const session = this.connect();
    this.group.sessions.push(session);
    session.onEvent(() => this.#onChange());
    session.onState((state) => {
      if (state === "connected") this.#onChange(); // changes during a disconnect raise no event
      if (state !== "expired" || this.#isGone) return;
      this.group.ownerships.end(this.name); // not committed: the next owners start from the last commit
      void this.#enqueue(async () => {
        if (this.#isGone) return;
        this.#session = this.#open();
        await this.#enter();
      });
    });
    return session;
  }

  async #enter(): Promise<void> {
    this.#owned = [];
    const registration = { version: 1, subscription: { orders: 1 }, pattern: "static" };
    await this.#ask((zk) => zk.create(`${MEMBERS}/${this.name}`, encode(registration), { ephemeral: true }));
    for (const path of [MEMBERS, TOPIC]) await this.#ask((zk) => zk.watch(path, "persistent"));
    await this.#rebalance();
  }

  /** Runs one task at a time. A task that an expiry interrupts is dropped: the next session begins with a rebalance. */
  #enqueue(task: () => Promise<void>): Promise<void> {
    this.#queue = this.#queue.then(task).catch((error: unknown) => {
      if (!(error instanceof SessionExpired)) throw error;
    });
    this.world.own(this.#queue, "a member without a coordinator");
    return this.#queue;
  }

  #onChange(): void {
    if (this.#isStale) return;
    this.#isStale = true;
    void this.#enqueue(async () => {
      if (this.#isStale) await this.#rebalance();
    });
  }

  async #rebalance(): Promise<void> {
    this.#isStale = false;
    this.group.tally.rebalances++;
    for (let attempts = 0; attempts < ATTEMPTS_MAX; attempts++) {
      if (this.#isGone || (await this.#claimShare())) return;
      this.group.tally.failed++;
      await this.world.clock.sleep(this.group.backoffMs);
    }
    this.group.tally.gaveUp++;
  }

  /** @returns false if another member left during the attempt, or still owns a partition assigned to this member */
  async #claimShare(): Promise<boolean> {
    const { ownerships, assignedFor } = this.group;
    await this.#commit(ownerships.end(this.name)); // commit first, because the next owner may start immediately
    await this.#release();
    const members = [...((await this.#ask((zk) => zk.children(MEMBERS)))?.names ?? [])].sort();
    for (const name of members) if ((await this.#ask((zk) => zk.get(`${MEMBERS}/${name}`))) === null) return false;
    assignedFor.push(members.join(" "));
    const topic = (await this.#read(TOPIC)) as { readonly partitions: object };
    const partitions = Object.keys(topic.partitions).map(Number);

    const share = rangesOf(partitions, members.length)[members.indexOf(this.name)] ?? [];
    for (const partition of share) if (await this.#claim(partition)) this.#owned.push(partition);
    if (this.#owned.length < share.length) {
      await this.#release();
      return false;
    }
    const offsets = new Map<number, number>();
    for (const partition of share) offsets.set(partition, Number(await this.#read(offsetPath(partition))));
    if (!this.#isGone && this.#session.state !== "expired") ownerships.begin(this.name, offsets);
    return true;
  }

  async #claim(partition: number): Promise<boolean> {
    const path = ownerPath(partition);
    if ((await this.#ask((zk) => zk.create(path, encode(this.name), { ephemeral: true }))) !== null) return true;
    const owner = await this.#ask((zk) => zk.get(path)); // may be this member, if an earlier response was lost
    return owner?.stat.ephemeralOwner === this.#session.sessionId;
  }

  async #release(): Promise<void> {
    for (const partition of this.#owned.splice(0)) await this.#ask((zk) => zk.delete(ownerPath(partition)));
  }

  async #commit(positions: ReadonlyMap<number, number>): Promise<void> {
    for (const [partition, offset] of positions) await this.#ask((zk) => zk.set(offsetPath(partition), encode(offset)));
  }

  async #read(path: string): Promise<unknown> {
    const node = await this.#ask((zk) => zk.get(path));
    return JSON.parse(Buffer.from(node?.data ?? "null").toString());
  }

  /**
   * Sends a request, and retries after connection loss.
   * @returns null if the znode is missing or already exists
   * @throws SessionExpired
   */
  async #ask<T>(request: (zookeeper: ZooKeeper) => Promise<ZkResult<T>>): Promise<T | null> {
    const session = this.#session;
    for (;;) {
      const response = await request(session);
      if (response.ok) return response.value;
      if (response.error === "no-node" || response.error === "node-exists") return null;
      if (response.error === "session-expired") throw new SessionExpired();
      if (response.error !== "connection-loss") throw new Error(`ZooKeeper rejected a request: ${response.error}`);
      await this.world.clock.sleep(RETRY_MS);
    }
  }
}
