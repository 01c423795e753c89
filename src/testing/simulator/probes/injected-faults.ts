/**
 * The faults that have taken effect on each node, according to the simulated machines. A node's report of lost records
 * or a bad disk is accepted only if a fault recorded here explains it.
 */
import { partitionDirName } from "../../../broker/log/files/file-names.js";
import { MOVING_IN } from "../../../broker/log/move/move-names.js";
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { partitionsOf } from "../find-active-controller.js";
import type { Excuse } from "../invariant-exemptions.js";
import { getOrInsert } from "../map-helpers.js";
import type { Run } from "../run-types.js";
import type { ControllerProbe } from "./controller-probe.js";
import type { LogProbe } from "./log-probe.js";
import type { MetadataProbe } from "./metadata-probe.js";
import type { PartitionBatches } from "./partition-batches.js";

const DESTRUCTIVE: readonly string[] = [
  "bit-flipped",
  "disk-wiped",
  "old-copy-restored",
  "node-file-damaged",
  "volume-replaced",
  "volume-failed",
  "sync-failed",
  "sync-lied",
];
const IO_ERRORS: readonly string[] = [...DESTRUCTIVE, "write-failed", "read-failed"];
const TEARS: readonly string[] = [
  ...IO_ERRORS,
  ...["flipped", "shortened", "removed", "unreadable"].map((kind) => `file-${kind}`),
  "page-lost",
  "name-lost",
  "disk-full",
];
const CRASHES: readonly string[] = ["killed", "power-lost", "write-failed", "read-failed"];
/** A disk call also takes long if the thread that awaits it does not run. */
const DELAYS: readonly string[] = ["disk-stalled", "disk-slow", "call-slow", "frozen", "busy"];
const START_DELAYS: readonly string[] = [
  ...DELAYS,
  "bytes-held",
  "bytes-slow",
  "connection-reset",
  "connection-half-open",
  "dial-refused",
  "dial-unanswered",
  "disk-full",
];

type PartitionId = Pick<PartitionImage, "topicId" | "index">;

/** A process that has requested its registration, and how often each effect had occurred by then. */
interface Registration {
  readonly process: object | null;
  readonly effects: ReadonlyMap<string, number>;
}

interface Sources {
  readonly logs: LogProbe;
  readonly metadata: MetadataProbe;
  readonly controllers: ControllerProbe;
  readonly isNonDurable: (topic: string) => boolean;
}

export class InjectedFaults {
  /** The nodes that have ever stored a batch of each partition. */
  readonly #holders = new Map<PartitionBatches, Set<number>>();
  /** The nodes on which a power loss has left a hole in each partition, or recovery has truncated it. */
  readonly #torn = new Map<PartitionBatches, Set<number>>();
  /** Node → its last committed registration. */
  readonly #registered = new Map<number, Registration>();
  /** By `node/topicId/index`: the last registration after which the replica was intact and in sync. */
  readonly #settled = new Map<string, Registration>();

  constructor(
    private readonly run: Run,
    private readonly probes: Sources,
  ) {
    const { logs, metadata, controllers } = probes;
    logs.onAdded.on(({ replica }) => void getOrInsert(this.#holders, replica.facts, () => new Set()).add(replica.node));
    const requested = new Map<Uuid, Registration>();
    controllers.onRegister.on(({ from, ask }) => {
      const process = run.cluster.node(from).current;
      getOrInsert(requested, ask.incarnation, () => ({ process, effects: new Map(run.sim.effectsAt) }));
    });
    metadata.onRecord.on(({ record }) => {
      if (record.kind !== "broker-registered") return;
      const registration = requested.get(record.incarnation);
      if (registration !== undefined) this.#registered.set(record.id, registration);
    });
  }

  /** Called periodically. Faults that a replica has recovered from explain no later loss. */
  settle(): void {
    for (const [id, registration] of this.#registered) {
      const { isUp, current, offlineLogDirs } = this.run.cluster.node(id);
      if (!isUp || current !== registration.process || offlineLogDirs.length > 0 || this.run.isCorrupt(id)) continue;
      if (registration.effects.size === 0 || this.run.damaged?.lostNonDurableLists.has(id) === true) continue;
      for (const [{ topicId, index, isr }] of partitionsOf(this.probes.metadata.image))
        if (isr.some((one) => one === id)) this.#settled.set(`${id}/${topicId}/${index}`, registration);
    }
  }

  noteTorn(node: number, facts: PartitionBatches): void {
    getOrInsert(this.#torn, facts, () => new Set()).add(node);
  }

  /**
   * Whether a fault explains the node's report of lost records. Any earlier fault does, because a replica repeats its
   * report at each start until it has synced a new batch. A report alone permits no loss.
   */
  explainsLoss(node: number, topic: string, partition: PartitionId): boolean {
    const facts = this.probes.logs.partitions.get(`${partition.topicId}/${partition.index}`);
    if (this.#hadLoss(node, topic, facts)) return this.#grant("lost-records", node, true);
    if (this.run.damaged?.wasEverDamaged(node, partition.topicId, partition.index) === true)
      return this.#grant("damaged-replica", node, true);
    // The topic was created while the node was down or starting, or just before a crash.
    if (facts === undefined || facts.committedEnd === 0 || this.#holders.get(facts)?.has(node) !== true)
      return this.#grant(
        "log-never-written",
        node,
        this.run.cluster.node(node).machine.starts > 1 || this.#had(node, START_DELAYS),
      );
    // A leader hands over if it has no space to fetch them again.
    if (this.deletedUnsavedBelow(node, partition) > 0) return this.#grant("lost-records", node, true);
    if (this.#hasFailedInMove(node, topic, partition)) return this.#grant("lost-records", node, true);
    // A log directory that failed may have been remounted, which drops the unsynced records of a non-durable topic.
    if (facts.nonDurable && this.#had(node, IO_ERRORS)) return this.#grant("lost-records", node, true);
    // A power loss can keep a later unsynced batch and drop an earlier one, which looks like corruption.
    if (this.#had(node, ["page-lost"]) && this.#torn.get(facts)?.has(node) === true)
      return this.#grant("torn-write", node, true);
    // In unsynced compacted batches, recovery cannot distinguish offset gaps from corruption.
    return this.#grant("compacted-tail", node, facts.compacted && this.#had(node, CRASHES));
  }

  /**
   * A full disk deletes segments before it saves the log start offset, so after a restart they count as missing.
   * @returns the end of those offsets, or 0
   */
  deletedUnsavedBelow(node: number, { topicId, index }: PartitionId): number {
    if (!this.#had(node, ["disk-full", "disk-filled"])) return 0;
    const replica = this.run.cluster.node(node).current?.broker?.services.replicas.replica(topicId, index);
    return replica?.log.repair.missingOldestEnd ?? 0;
  }

  /** Whether a fault may have destroyed committed records since the replica was last intact and in sync. */
  mayLackCommitted(node: number, topic: string, { topicId, index }: PartitionId): boolean {
    const key = `${topicId}/${index}`;
    return this.#hadLoss(node, topic, this.probes.logs.partitions.get(key), this.#settled.get(`${node}/${key}`));
  }

  /** Whether recovery may have found data to discard since then. A kill between two writes leaves none. */
  mayHaveDiscarded(node: number, topic: string, { topicId, index }: PartitionId): boolean {
    const key = `${topicId}/${index}`;
    const facts = this.probes.logs.partitions.get(key);
    const since = this.#settled.get(`${node}/${key}`);
    if (this.#hadLoss(node, topic, facts, since) || this.#had(node, TEARS, since)) return true;
    return facts !== undefined && (facts.compacted || this.#torn.get(facts)?.has(node) === true);
  }

  /** Whether the node has lost power since the replica was last intact and in sync. */
  hasLostPower(node: number, { key }: PartitionBatches): boolean {
    return this.#had(node, ["power-lost"], this.#settled.get(`${node}/${key}`));
  }

  #hadLoss(node: number, topic: string, facts: PartitionBatches | undefined, since?: Registration): boolean {
    if (this.run.isCorrupt(node) || this.#had(node, DESTRUCTIVE, since)) return true;
    return (facts?.nonDurable === true || this.probes.isNonDurable(topic)) && this.#had(node, ["power-lost"], since);
  }

  /**
   * Whether an I/O error has stopped a move of the log in its last steps. The copy is then set aside, and the original
   * looks as if its successor had been on a disk that is now lost.
   */
  #hasFailedInMove(node: number, topic: string, { index }: PartitionId): boolean {
    const prefix = `/${partitionDirName(topic, index)}.`;
    const isCopy = ({ path }: { path: string }) => path.includes(prefix) && path.endsWith(`-stray/${MOVING_IN}`);
    return this.#had(node, IO_ERRORS) && this.run.cluster.node(node).machine.disk.tree.files().some(isCopy);
  }

  /** Whether the node may be in the ISR without unsynced records, because it has yet to report a power loss. */
  hasLostCache(node: number, { nonDurable }: PartitionBatches): boolean {
    const hasLost = nonDurable && this.#had(node, ["power-lost"], this.#registered.get(node));
    return this.#grant("lost-page-cache", node, hasLost);
  }

  explainsOfflineDirectory(node: number): boolean {
    return this.#grant("offline-directory", node, this.run.isCorrupt(node) || this.#had(node, IO_ERRORS));
  }

  explainsHangingDisk(node: number): boolean {
    const isSlow =
      this.run.cluster.node(node).machine.disk.syncDelayMs > 0 ||
      (this.run.plan.hardware ?? []).some((one) => one.node === node && (one.syncDelayMs ?? 0) > 0);
    return this.#grant("slow-disk", node, isSlow || this.#had(node, DELAYS));
  }

  /** Whether the node has had one of these effects since a registration, or ever. */
  #had(node: number, effects: readonly string[], since?: Registration): boolean {
    const { name } = this.run.cluster.node(node).machine;
    return effects.some(
      (effect) =>
        (this.run.sim.effectsAt.get(`${name} ${effect}`) ?? 0) > (since?.effects.get(`${name} ${effect}`) ?? 0),
    );
  }

  #grant(excuse: Excuse, node: number, isExplained: boolean): boolean {
    if (isExplained) this.run.excuse?.(excuse, node);
    return isExplained;
  }
}
