/**
 * Builds the records for registering, unfencing, stopping, fencing and unregistering a broker (KIP-631, KIP-841),
 * including the resulting changes to its partitions.
 */
import { NO_UUID, type NodeId } from "../../../platform/base/branded-id-types.js";
import type { BrokerRegistration, CrashReport, LostReplica } from "../broker-facing-interface.js";
import type { BrokerState, ClusterImage } from "../../metadata/image-implementation.js";
import { CORDONED } from "../../metadata/cordon.js";
import type { PartitionImage } from "../../metadata/image-interfaces.js";
import type { RowFacts } from "../../metadata/packed-partition-table.js";
import { replay } from "../../metadata/replay.js";
import { isConditionId } from "../../metadata/replica-disk-condition.js";
import { damagedReplicas, hasNoIntactReplica } from "../../metadata/replica-standing.js";
import { isInternalTopic } from "../../metadata/topic-name.js";
import type { MetadataRecord } from "../../metadata/records.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Rejection, AdminReply, AdminResult } from "../admin-command-types.js";
import { isAlive, type DecideContext, type Decision } from "./context.js";
import { DirectoryChange } from "./directory-change.js";
import {
  changeBlock,
  changed,
  elected,
  same,
  START,
  withoutMember,
  type Block,
  type Cursor,
  type Turn,
} from "./partition-change.js";

/** `again` is where the next step of the registration resumes, or null if the registration is complete. */
export type RegisterReply = { readonly ok: true; readonly again: RegisterAt | null } | Rejection;

export interface Registering extends BrokerRegistration {
  /** Feature levels that the broker's build can read. */
  readonly features: BrokerState["features"];
  readonly lost: readonly LostReplica[];
  /** Replace this incarnation's registration if its log directories differ. Older builds ignore the field. */
  readonly updatesDirectories?: true;
  /** The broker epoch. Set only in ZooKeeper mode, where ZooKeeper assigns it. */
  readonly epoch?: bigint;
  /** How long the broker may go without a heartbeat before leadership moves to other brokers. */
  readonly patienceMs?: number;
}

/** Returns the reason to reject the registration, or null if it is acceptable. */
function rejectionOf(image: ClusterImage, ask: Registering): Rejection | null {
  const reject = (error: ErrorName, message: string): Rejection => ({ ok: false, error, message });
  if (ask.clusterId !== "" && ask.clusterId !== image.clusterId)
    return reject(
      "INCONSISTENT_CLUSTER_ID",
      `the log directory belongs to cluster ${ask.clusterId}, but this is cluster ${image.clusterId}`,
    );
  if (image.featureLevel < ask.features.min || image.featureLevel > ask.features.max) {
    return reject(
      "UNSUPPORTED_VERSION",
      `the cluster is at feature level ${image.featureLevel}, but this build supports levels ${ask.features.min} to ${ask.features.max}: run a newer build`,
    );
  }
  if (
    ask.directories.length === 0 ||
    new Set(ask.directories).size !== ask.directories.length ||
    ask.directories.includes(NO_UUID)
  )
    return reject("INVALID_REGISTRATION", "directory ids are missing, reserved or duplicated");
  const owner = image
    .brokers()
    .find((broker) => broker.id !== ask.nodeId && broker.directories.some((id) => ask.directories.includes(id)));
  if (owner !== undefined) return reject("INVALID_REGISTRATION", `the directory belongs to broker ${owner.id}`);
  const old = image.broker(ask.nodeId);
  // A registration without directories marks a broker that was excluded from a takeover of Kafka. Directories that a
  // takeover has just built have broker epoch 0.
  if (old?.directories.length === 0 && ask.clusterId !== "" && ask.previousBrokerEpoch !== 0n)
    return reject(
      "INCONSISTENT_CLUSTER_ID",
      `broker ${ask.nodeId} was excluded from the takeover of Kafka, and its disk may contain conflicting records from an earlier takeover: run "kontiki takeover undo" on that broker and repeat the takeover, or start it with an empty volume`,
    );
  if (old?.unregistered === true && old.incarnation === ask.incarnation)
    return reject(
      "STALE_BROKER_EPOCH",
      `broker ${ask.nodeId} was unregistered while running: restart it to register it again`,
    );
  // With the same disk, the directory lock proves that the old process has exited. With a different disk, the request
  // may come from a second process that uses the same broker id.
  if (old !== null && !old.fenced && !isSameDisk(old, ask) && old.incarnation !== ask.incarnation) {
    return reject(
      "DUPLICATE_BROKER_REGISTRATION",
      `broker ${ask.nodeId} is already registered with a different disk: it can register with a new disk after the previous session has expired`,
    );
  }
  return null;
}

function isSameDisk(old: BrokerState, ask: Registering): boolean {
  return old.directories.some((id) => ask.directories.includes(id));
}

/** Whether the existing registration remains valid, because the same broker incarnation is merely reconnecting. */
export function keepsRegistration(known: BrokerState | null, ask: Registering): known is BrokerState {
  if (known?.incarnation !== ask.incarnation || known.unregistered === true || ask.lost.length > 0) return false;
  return ask.updatesDirectories !== true || same(known.directories, ask.directories);
}

/**
 * The progress of a registration. The "fence" phase ends the previous incarnation's leadership, and the "loss" phase
 * removes replicas that lost data from the ISR and ELR.
 */
export type RegisterAt = { readonly phase: "fence" | "loss"; readonly cursor: Cursor };

export const REGISTER_START: RegisterAt = { phase: "fence", cursor: START };

/**
 * Performs one step of a registration, which covers at most `limit` partitions. `again` is where the next step resumes.
 * The last step writes the registration record, whose position becomes the broker epoch. That record thus follows all
 * changes that end the previous incarnation's leadership. With few partitions, one batch suffices.
 */
export function decideRegister(
  image: ClusterImage,
  ask: Registering,
  secret: string,
  at: RegisterAt,
  limit: number,
  context: DecideContext,
): Decision<RegisterReply> {
  const rejection = rejectionOf(image, ask);
  if (rejection !== null) return { records: [], reply: rejection };
  const old = image.broker(ask.nodeId);
  // Another incarnation may have registered since the previous step.
  if (at.phase === "loss" && old?.fenced === false) return { records: [], reply: { ok: true, again: REGISTER_START } };
  const records: MetadataRecord[] = [];
  if (at.phase === "fence" && old !== null) {
    const block = fenceAfter(ask.crash ?? null, image, ask.nodeId, { from: at.cursor, limit }, context);
    if (block.next !== null)
      return { records: block.records, reply: { ok: true, again: { phase: "fence", cursor: block.next } } };
    records.push(...block.records);
  }
  const change = new DirectoryChange(image, ask);
  if (change.isWiped || change.isOlderCopy || change.gone !== null || ask.lost.length > 0 || hasConditions(image)) {
    const left = limit - rowCount(records);
    const from = at.phase === "loss" ? at.cursor : START;
    if (left === 0) return { records, reply: { ok: true, again: { phase: "loss", cursor: from } } };
    const fenced = records.length === 0 ? image : replay(image, records, image.position + 1n);
    const block = lossBlock(fenced, ask, change, { from, limit: left }, context);
    records.push(...block.records);
    if (block.next !== null) return { records, reply: { ok: true, again: { phase: "loss", cursor: block.next } } };
  }
  records.push({
    kind: "broker-registered",
    id: ask.nodeId,
    incarnation: ask.incarnation,
    directories: ask.directories,
    ...(change.former.length === 0 ? {} : { formerDirectories: change.former }),
    rack: ask.rack,
    listeners: ask.listeners,
    nodePort: ask.nodePort,
    features: ask.features,
    secret,
    ...(ask.cordoned === true ? { cordoned: true } : {}),
    ...(ask.logDirs === undefined ? {} : { logDirs: ask.logDirs }),
    ...(ask.epoch === undefined ? {} : { epoch: ask.epoch }),
    ...(ask.hasBucket === true ? { hasBucket: true } : {}),
    ...(ask.heapBytes === undefined ? {} : { heapBytes: ask.heapBytes }),
    ...(ask.patienceMs === undefined ? {} : { patienceMs: ask.patienceMs }),
  });
  return { records, reply: { ok: true, again: null } };
}

/** Whether a disk condition, such as full or offline, has ever been reported for any replica. */
function hasConditions(image: ClusterImage): boolean {
  return image.directories.ids.some(isConditionId);
}

function rowCount(records: readonly MetadataRecord[]): number {
  return records.reduce((sum, record) => sum + (record.kind === "partitions-changed" ? record.rows.length : 0), 0);
}

/**
 * Removes the broker from the ISR and ELR of each partition that lost data in recovery, or of all partitions if its
 * disk is new or an older copy. A replica that still has a part of its log stays eligible as "damaged", because it may
 * have the newest records.
 */
function lossBlock(
  image: ClusterImage,
  ask: Registering,
  change: DirectoryChange,
  turn: Turn,
  context: DecideContext,
): Block {
  const { isWiped, gone } = change;
  const id = ask.nodeId;
  const lost = new Map(ask.lost.map((replica) => [`${replica.topicId}/${replica.partition}`, replica]));
  const all = isWiped || gone !== null || hasConditions(image);
  return changeBlock(
    image,
    { broker: id, wanted: (row) => row.holds && (all || row.inIsr || row.inElr), ...turn },
    context,
    (p, rules) => {
      const loss = lost.get(`${p.topicId}/${p.index}`);
      const isMissing = isWiped || loss?.isMissing === true;
      const isLost = isMissing || change.isOlderCopy || loss !== undefined;
      const directoriesIn = (next: Pick<PartitionImage, "isr" | "elr" | "lastKnownElr">) => {
        const directories = change.directoriesOf(p, next, isMissing);
        return same(directories, p.directories) ? {} : { directories };
      };
      const without = (ids: readonly NodeId[]) => ids.filter((other) => other !== id);
      const [isr, elr, before] = [without(p.isr), without(p.elr), damagedReplicas(p)];
      const isListed = p.isr.includes(id) || p.elr.includes(id);
      const damaged = isMissing ? without(before) : isListed && isLost ? [...before, id] : before;
      if (!isListed || !isLost)
        return changed(p, { isr: p.isr, elr: p.elr, leader: p.leader, damaged, ...directoriesIn(p) });
      const alive = (other: NodeId) => isAlive(image, other);
      const next = elected(p, isr, elr, { ...rules.of(p), alive, unclean: rules.electsUnclean({ isr, elr }) });
      const after = { damaged, ...next, lastKnownElr: hasNoIntactReplica(next) ? [id] : [] };
      return changed(p, { ...after, ...directoriesIn(after) });
    },
  );
}

/** Puts the broker's state change before the partition changes, so that no node relies on its old state. */
function inState(broker: BrokerState, state: Pick<BrokerState, "fenced" | "stopping">, block: Block): Block {
  if (broker.fenced === state.fenced && broker.stopping === state.stopping) return block;
  const change = { kind: "broker-changed", id: broker.id, epoch: broker.epoch, ...state } as const;
  return { ...block, records: [change, ...block.records] };
}

/**
 * Fences the broker first, so that no node relies on it. Then removes it from ISRs and moves its leadership, one block
 * of partitions per call. The last ISR member is never removed, and its partition becomes leaderless. Repeating this
 * for a fenced broker completes a previous controller's unfinished work.
 */
export function fenceBlock(image: ClusterImage, id: NodeId, turn: Turn, context: DecideContext): Block {
  return fenceAfter(null, image, id, turn, context);
}

/** @param crash set if the broker registers after a crash. Its replicas that stay eligible become unchecked. */
function fenceAfter(
  crash: CrashReport | null,
  image: ClusterImage,
  id: NodeId,
  turn: Turn,
  context: DecideContext,
): Block {
  const broker = image.broker(id);
  if (broker === null) return { records: [], next: null };
  const alive = (other: NodeId) => other !== id && isAlive(image, other);
  const named = crash === null || crash.discarded === "all" ? [] : crash.discarded;
  const discarded = new Set(named.map((replica) => `${replica.topicId}/${replica.partition}`));
  const wanted = (row: RowFacts) => row.inIsr || (row.inElr && crash !== null);
  const block = changeBlock(image, { broker: id, wanted, ...turn }, context, (p, rules) => {
    const { isr, elr } = withoutMember(p, id);
    const next = elected(p, isr, elr, { ...rules.of(p), alive, unclean: rules.electsUnclean(p) });
    if (crash === null) return changed(p, next);
    const hasDiscarded = crash.discarded === "all" || discarded.has(`${p.topicId}/${p.index}`);
    return changed(p, { ...next, restarted: { id, as: hasDiscarded ? "discarded" : "crashed" } });
  });
  return inState(broker, { fenced: true, stopping: false }, block);
}

/**
 * Unfences a broker that has caught up with its own registration, or whose disk has recovered. Then elects leaders for
 * its leaderless partitions.
 */
export function unfenceBlock(image: ClusterImage, id: NodeId, turn: Turn, context: DecideContext): Block {
  const broker = image.broker(id);
  // The broker may have been unregistered since the previous block of partitions.
  if (broker === null || broker.unregistered === true) return { records: [], next: null };
  const alive = (other: NodeId) => other === id || isAlive(image, other);
  const block = changeBlock(
    image,
    { broker: id, wanted: (row) => row.holds && row.leader < 0, ...turn },
    context,
    (p, rules) => changed(p, elected(p, p.isr, p.elr, { ...rules.of(p), alive, unclean: rules.electsUnclean(p) })),
  );
  return inState(broker, { fenced: false, stopping: false }, block);
}

/**
 * Controlled shutdown: moves leadership to replicas that have all committed records. The broker keeps leading the
 * partitions that have no other eligible replica.
 *
 * @param of with "ordinary", the broker also keeps leading internal topics, because its coordinators serve reads for as
 *   long as it considers its lease valid
 */
export function stopBlock(
  image: ClusterImage,
  id: NodeId,
  turn: Turn,
  context: DecideContext,
  of: "all" | "ordinary" = "all",
): Block {
  const broker = image.broker(id);
  if (broker === null || broker.fenced) return { records: [], next: null };
  const alive = (other: NodeId) => other !== id && isAlive(image, other);
  const block = changeBlock(image, { broker: id, wanted: (row) => row.inIsr, ...turn }, context, (p, rules) => {
    if (!p.isr.some(alive) && !p.elr.some(alive)) return null;
    if (of === "ordinary" && p.leader === id && isInternalTopic(image.topicById(p.topicId)?.name ?? "")) return null;
    const { isr, elr } = withoutMember(p, id);
    return changed(p, elected(p, isr, elr, { ...rules.of(p), alive, unclean: false }));
  });
  return inState(broker, { fenced: false, stopping: true }, block);
}

/**
 * Whether leadership may move off a broker that misses heartbeats or has a stalled disk. A majority of the unfenced
 * brokers must remain: if storage shared by all brokers stalls, moving leaders and shrinking ISRs is worse than
 * waiting.
 */
export function majorityRemainsWithout(image: ClusterImage, id: NodeId): boolean {
  const up = image.brokers().filter((broker) => !broker.fenced);
  return (
    image.broker(id)?.stopping === true ||
    up.filter((broker) => broker.id !== id && !broker.stopping).length * 2 > up.length
  );
}

/** Completes the partition changes for the broker's current state, in case a previous controller was interrupted. */
export function resumeInterrupted(image: ClusterImage, id: NodeId, turn: Turn, context: DecideContext): Block {
  const broker = image.broker(id);
  if (broker === null) return { records: [], next: null };
  // Leave coordinators in place, since an unresponsive broker may still rely on its lease. A broker that requested the
  // move will repeat its request.
  if (broker.stopping && !broker.fenced) return stopBlock(image, id, turn, context, "ordinary");
  return (broker.fenced ? fenceBlock : unfenceBlock)(image, id, turn, context);
}

/**
 * A running broker can be unregistered only if it is in at most this many ISRs. It leaves them all in the batch that
 * unregisters it, and that batch must not block the controller.
 */
const PARTITIONS_MAX = 10_000;

/**
 * Unregisters a permanently removed broker. As in Kafka, the broker is no longer listed and gets no new replicas, but
 * stays in replica assignments until the partitions are reassigned. If it is a partition's only in-sync replica, it can
 * lead again only by returning with the same disk.
 */
export function decideUnregister(image: ClusterImage, id: NodeId, context: DecideContext): Decision<AdminReply> {
  const toDecision = (
    result: Pick<AdminResult, "error" | "message">,
    records: readonly MetadataRecord[] = [],
  ): Decision<AdminReply> => ({
    records,
    reply: { error: null, message: null, results: [{ ...result, name: String(id) }] },
  });
  const broker = image.broker(id);
  if (broker === null || broker.unregistered === true)
    return toDecision({ error: "BROKER_ID_NOT_REGISTERED", message: `Broker ID ${id} is not currently registered` });
  // If the broker is already fenced, its leadership has moved or is being moved.
  const { records, next } = broker.fenced
    ? { records: [], next: null }
    : fenceBlock(image, id, { from: START, limit: PARTITIONS_MAX }, context);
  if (next !== null)
    return toDecision({
      error: "POLICY_VIOLATION",
      message: `broker ${id} is running and is in the ISR of too many partitions to be removed in one operation: stop it first`,
    });
  return toDecision({ error: "NONE", message: null }, [
    ...records,
    { kind: "broker-unregistered", id, secret: `${context.uuid()}${context.uuid()}` },
    ...cordonRemoval(image, String(id)),
  ]);
}

/** Removes the broker's `cordoned.log.dirs` setting, which would otherwise apply to the next broker with this id. */
function cordonRemoval(image: ClusterImage, name: string): readonly MetadataRecord[] {
  if (!image.config("broker", name).has(CORDONED)) return [];
  return [{ kind: "config-changed", type: "broker", name, changes: [{ name: CORDONED, value: null }] }];
}
