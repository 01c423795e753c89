/**
 * A fixture for staging invariant violations: machines whose nodes never start, and helpers that write directly to
 * their disks and network links.
 */
import { encodeSegmentHead, encodeRecord, sealed } from "../../../../src/controller/raft/store/store-format.js";
import type { Message } from "../../../../src/controller/raft/core/messages.js";
import { encodeMembership } from "../../../../src/controller/raft/membership-codec-and-majority.js";
import type { Membership } from "../../../../src/controller/raft/types.js";
import { encodeEnvelope, METHOD, type Envelope } from "../../../../src/controller/raft/wire.js";
import { nodeId, uuid, uuidFromBytes } from "../../../../src/platform/base/branded-id-types.js";
import { encodeBatch, type MetadataRecord } from "../../../../src/controller/metadata/records.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { ERA_MS } from "../../../../src/testing/sim-host/clock.js";
import { SimCluster } from "../../../../src/testing/simulator/cluster/cluster.js";
import type { Probes } from "../../../../src/testing/simulator/probes/probe-observer.js";
import { ProbeObserver } from "../../../../src/testing/simulator/probes/probe-observer.js";
import type { Checker, Invariant } from "../../../../src/testing/simulator/invariants/invariant.js";
import type { Plan } from "../../../../src/testing/simulator/plan/plan-schema.js";
import type { Run } from "../../../../src/testing/simulator/run-types.js";
import type { CoveragePoint } from "../../../../src/testing/simulator/coverage/rare-scenario-list.js";
import { Simulation } from "../../../../src/testing/sim-host/simulation.js";
import type { SimLifetime } from "../../../../src/testing/sim-host/sim-lifetime.js";

export const id = (n: number) => uuidFromBytes(new Uint8Array(16).fill(n));
export const TOPIC = id(77);

// the probes read only these fields
const LIFE = { halted: false, thread: { name: "n1/node-1/controller" } } as unknown as SimLifetime;

export interface EntryIn {
  readonly term: number;
  readonly kind?: "noop" | "data" | "members";
  readonly payload?: Uint8Array;
}

export class Stage {
  readonly sim = new Simulation({ seed: 1 });
  readonly violations: string[] = [];
  readonly points: CoveragePoint[] = [];
  readonly probes: Probes;
  readonly checker: Checker;
  readonly run: Run;
  readonly damaged = new Set<number>();
  readonly #watching: ProbeObserver;

  constructor(
    invariant: Pick<Invariant, "name" | "watch">,
    nodes = 3,
    settings: Plan["settings"] = {},
    more: Partial<Plan> = {},
  ) {
    const plan: Plan = {
      version: 1,
      seed: "1",
      nodes,
      phases: { faultsMs: 1, coreMs: 1, healedMs: 1 },
      core: [],
      settings,
      topics: [],
      clients: [],
      faults: [],
      ...more,
    };
    const cluster = new SimCluster(this.sim, plan);
    this.run = {
      sim: this.sim,
      cluster,
      plan,
      violate: (rule, text) => void this.violations.push(`${rule}: ${text}`),
      cover: (point) => void this.points.push(point),
      isCorrupt: (node) => this.damaged.has(node),
      removals: { begin: () => true, end: () => undefined },
      uncleanlyLed: new Set(),
      losses: new Map(),
      highestStarts: new Map(),
    };
    this.#watching = new ProbeObserver(this.run, (error) => {
      throw error;
    });
    this.probes = this.#watching.probes;
    this.checker = invariant.watch(this.run, this.probes, (text) => this.run.violate(invariant.name, text)) ?? {};
    for (let node = 1; node <= nodes; node++) {
      const { tree } = this.#disk(node);
      tree.makeDirectory("/data/quorum/log");
      tree.makeDurable();
      this.file(node, "/data/quorum/meta.properties", Buffer.from(`directory.id=${id(node)}\n`));
    }
  }

  #disk(node: number) {
    return this.run.cluster.node(node).machine.disk;
  }

  static key(node: number): string {
    return `${node}/${id(node)}`;
  }

  // ------------------------------------------------------------------------------------------------------------ disks

  /** Replaces a file, durably by default. */
  file(node: number, path: string, bytes: Uint8Array, durable = true): void {
    const disk = this.#disk(node);
    if (disk.tree.find(path) !== null) disk.tree.unlink(path);
    disk.tree.createFile(path);
    this.#watching.named(disk, path);
    this.write(node, path, 0, bytes);
    this.#watching.named(disk, path); // mimics the rename with which real writers finish
    if (durable) this.sync(node, path);
  }

  write(node: number, path: string, position: number, bytes: Uint8Array): void {
    const disk = this.#disk(node);
    const file = disk.tree.findFile(path);
    if (file === null) throw new Error(`there is no ${path}`);
    file.write(position, [bytes]);
    this.#watching.written(disk, path, file, position);
  }

  rename(node: number, from: string, to: string): void {
    const disk = this.#disk(node);
    disk.tree.rename(from, to);
    this.#watching.named(disk, to);
  }

  truncate(node: number, path: string, size: number): void {
    const disk = this.#disk(node);
    const file = disk.tree.findFile(path);
    if (file === null) throw new Error(`there is no ${path}`);
    file.truncate(size);
    this.#watching.truncated(disk, path, file);
  }

  sync(node: number, path: string): void {
    const disk = this.#disk(node);
    const file = disk.tree.findFile(path);
    if (file === null) throw new Error(`there is no ${path}`);
    const snapshot = file.beginSync();
    file.completeSync(snapshot);
    disk.tree.makeDurable();
    this.#watching.synced(disk, path, file, snapshot);
    this.#watching.namesSynced(disk);
  }

  // ------------------------------------------------------------------------------------------------------------ the quorum

  vote(node: number, term: number, votedFor: number | null): void {
    this.file(
      node,
      "/data/quorum/log/vote",
      sealed(Buffer.from(JSON.stringify({ term, votedFor: votedFor === null ? null : Stage.key(votedFor) }))),
    );
  }

  /** Rewrites the whole log, starting at entry 1. */
  log(node: number, entries: readonly EntryIn[], durable = true): void {
    this.file(node, "/data/quorum/log/00000000000000000001.log", logBytes(entries), durable);
  }

  say(from: number, to: number, message: Message): void {
    this.#watching.sent(LIFE, `n${from}`, `n${to}`, METHOD, encodeEnvelope({ message }));
  }

  /** Delivers a message from one node to another. */
  arrive(from: number, to: number, envelope: Envelope = { message: { kind: "timeout-now", term: 1 } }): void {
    this.#watching.arrived(`n${from}`, `n${to}`, METHOD, encodeEnvelope(envelope));
  }

  /** Sends a message as the leader of `term`, with the given commit index. */
  lead(from: number, to: number, term: number, commit = 0): void {
    this.say(from, to, { kind: "append", term, previous: { index: 0, term: 0 }, entries: [], commit, round: 1 });
  }

  /** Makes the entries durable on all nodes, and has node 1 announce their commit as the leader. */
  commit(entries: readonly EntryIn[]): void {
    const term = entries.at(-1)?.term ?? 1;
    for (const node of [1, 2, 3]) this.log(node, entries);
    this.vote(1, term, 1);
    this.lead(1, 2, term, entries.length);
  }

  /** Commits metadata, one batch per list, after an initial entry with three voters. */
  metadata(...batches: readonly (readonly MetadataRecord[])[]): void {
    this.commit([
      VOTERS,
      ...batches.map((records): EntryIn => ({ term: 1, kind: "data", payload: encodeBatch(records) })),
    ]);
  }

  // ------------------------------------------------------------------------------------------------------------ partitions

  folder(node: number, partition = 0, root = "/data"): string {
    const folder = `${root}/t-${partition}`;
    const { tree } = this.#disk(node);
    if (tree.find(folder) === null) {
      tree.makeDirectory(folder);
      this.file(node, `${folder}/partition.metadata`, Buffer.from(`version: 0\ntopic_id: ${TOPIC}`));
      this.file(node, `${folder}/00000000000000000000.log`, new Uint8Array(0));
    }
    return folder;
  }

  /** Appends single-record batches. @returns the segment's path */
  append(node: number, batches: readonly BatchIn[], durable = true, root = "/data"): string {
    const path = `${this.folder(node, 0, root)}/00000000000000000000.log`;
    for (const batch of batches) {
      const file = this.#disk(node).tree.findFile(path);
      this.write(node, path, file?.size ?? 0, batchBytes(batch));
    }
    if (durable) this.sync(node, path);
    return path;
  }

  mark(node: number, row: RowIn, before: RowIn | null = null): void {
    const replica = this.probes.logs.replica(node, "t", 0);
    if (replica === null) throw new Error("there is no such replica");
    const full = (one: typeof row) => ({
      topic: "t",
      partition: 0,
      role: "leader" as const,
      partitionEpoch: 0,
      start: 0,
      durableEnd: replica.durableEnd,
      end: replica.end,
      ...one,
    });
    this.probes.logs.marked(replica, row.highWatermark);
    this.probes.brokers.onMark.emit({
      node,
      replica,
      row: full(row),
      before: before === null ? null : full(before),
      image: this.probes.metadata.image,
    });
  }

  event(): void {
    this.checker.onEvent?.();
  }

  scan(): void {
    this.checker.scan?.();
  }

  end(): void {
    this.checker.atEnd?.("over");
  }
}

interface RowIn {
  readonly epoch: number;
  readonly highWatermark: number;
  readonly isr: readonly number[];
  readonly start?: number;
}

export interface BatchIn {
  readonly offset: number;
  readonly epoch?: number;
  readonly value?: string;
  readonly producer?: { readonly id: bigint; readonly epoch: number; readonly sequence: number };
  /** When the client created the batch. */
  readonly madeMs?: number;
}

export function batchBytes({ offset, epoch = 0, value = `v${offset}`, producer, madeMs = 0 }: BatchIn): Uint8Array {
  return buildBatch([{ key: null, value: Buffer.from(value), timestamp: ERA_MS + madeMs }], {
    baseOffset: offset,
    leaderEpoch: epoch,
    ...(producer === undefined ? {} : { producer }),
  });
}

export function logBytes(entries: readonly EntryIn[]): Uint8Array {
  const parts: Uint8Array[] = [encodeSegmentHead({ first: 1, previousTerm: 0, chain: 0 })];
  let chain = 0;
  entries.forEach(({ term, kind = "noop", payload = new Uint8Array(0) }, i) => {
    const record = encodeRecord({ index: i + 1, term, kind, payload }, chain);
    parts.push(...record.parts);
    chain = record.chain;
  });
  return Buffer.concat(parts);
}

export function members(...nodes: readonly number[]): Membership {
  return {
    voters: nodes.map((n) => ({ id: nodeId(n), directoryId: uuid(id(n)), host: `n${n}`, port: 9093 })),
    learners: [],
  };
}

export const VOTERS: EntryIn = { term: 1, kind: "members", payload: encodeMembership(members(1, 2, 3)) };
export const data = (text: string, term = 1): EntryIn => ({
  term,
  kind: "data",
  payload: encodeBatch([
    { kind: "config-changed", type: "topic", name: text, changes: [{ name: "retention.ms", value: "1" }] },
  ]),
});
