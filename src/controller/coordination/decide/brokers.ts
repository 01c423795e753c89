/**
 * Brokers register, are unfenced, stop, are fenced and are unregistered (KIP-631, KIP-841), and what that means for
 * the partitions that they hold.
 */
import { NO_UUID, type NodeId } from "../../../platform/base/ids.js";
import type { BrokerRegistration, TopicIdPartition } from "../coordination.js";
import type { BrokerState, ClusterImage } from "../../metadata/cluster-image.js";
import { CORDONED } from "../../metadata/cordon.js";
import type { PartitionImage } from "../../metadata/image.js";
import { replay } from "../../metadata/replay.js";
import { isConditionId } from "../../metadata/replica-condition.js";
import { isInternalTopic } from "../../metadata/topic-name.js";
import type { MetadataRecord } from "../../metadata/records.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Refusal, AdminReply, AdminResult } from "../admin.js";
import { isAlive, type DecideContext, type Decision } from "./context.js";
import { DirectoryChange } from "./missing-directories.js";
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

/** `again`: where the registration goes on; null: it is complete. */
export type RegisterReply = { readonly ok: true; readonly again: RegisterAt | null } | Refusal;

export interface Registering extends BrokerRegistration {
  /** Feature levels that the broker's build can read. */
  readonly features: { readonly min: number; readonly max: number };
  readonly lost: readonly TopicIdPartition[];
  /** A registration of this incarnation with other directories must be replaced. Older builds ignore the field. */
  readonly updatesDirectories?: true;
  /** This is given where ZooKeeper numbers the registrations. */
  readonly epoch?: bigint;
  /** How long it may be silent before others lead in its place. */
  readonly patienceMs?: number;
}

/** Why this registration is refused; null when it may go on. */
function refusalOf(image: ClusterImage, ask: Registering): Refusal | null {
  const refuse = (error: ErrorName, message: string): Refusal => ({ ok: false, error, message });
  if (ask.clusterId !== "" && ask.clusterId !== image.clusterId)
    return refuse(
      "INCONSISTENT_CLUSTER_ID",
      `the log directory belongs to cluster ${ask.clusterId}, but this is cluster ${image.clusterId}`,
    );
  if (image.featureLevel < ask.features.min || image.featureLevel > ask.features.max) {
    return refuse(
      "UNSUPPORTED_VERSION",
      `the cluster is at feature level ${image.featureLevel}, but this build supports levels ${ask.features.min} to ${ask.features.max}: run a newer build`,
    );
  }
  if (
    ask.directories.length === 0 ||
    new Set(ask.directories).size !== ask.directories.length ||
    ask.directories.includes(NO_UUID)
  )
    return refuse("INVALID_REGISTRATION", "directory ids are missing, reserved or duplicated");
  if (ask.exposed !== undefined && image.brokers().length === 0)
    return refuse("CLUSTER_AUTHORIZATION_FAILED", ask.exposed); // a cluster that runs like this goes on
  const owner = image
    .brokers()
    .find((broker) => broker.id !== ask.nodeId && broker.directories.some((id) => ask.directories.includes(id)));
  if (owner !== undefined) return refuse("INVALID_REGISTRATION", `the directory belongs to broker ${owner.id}`);
  const old = image.broker(ask.nodeId);
  // Only a takeover registers a broker without folders: one that it has left out. It builds folders with the epoch 0.
  if (old?.directories.length === 0 && ask.clusterId !== "" && ask.previousBrokerEpoch !== 0n)
    return refuse(
      "INCONSISTENT_CLUSTER_ID",
      `broker ${ask.nodeId} was excluded from the takeover of Kafka, and its disk may contain conflicting records from an earlier takeover: run "kontiki takeover undo" on that broker and repeat the takeover, or start it with an empty volume`,
    );
  if (old?.unregistered === true && old.incarnation === ask.incarnation)
    return refuse(
      "STALE_BROKER_EPOCH",
      `broker ${ask.nodeId} was unregistered while running: restart it to register it again`,
    );
  // The lock on the directory proves the old process gone. Without it a second process with the same id may be the one
  // that asks.
  if (old !== null && !old.fenced && !isSameDisk(old, ask) && old.incarnation !== ask.incarnation) {
    return refuse(
      "DUPLICATE_BROKER_REGISTRATION",
      `broker ${ask.nodeId} is already registered with a different disk: it can register with a new disk after the previous session has expired`,
    );
  }
  return null;
}

function isSameDisk(old: BrokerState, ask: Registering): boolean {
  return old.directories.some((id) => ask.directories.includes(id));
}

/** The same incarnation that comes again keeps its registration: it has lost the controller, not itself. */
export function keepsRegistration(known: BrokerState | null, ask: Registering): known is BrokerState {
  if (known?.incarnation !== ask.incarnation || known.unregistered === true || ask.lost.length > 0) return false;
  return ask.updatesDirectories !== true || same(known.directories, ask.directories);
}

/**
 * How far a registration has come: first whatever an earlier incarnation led ends, then what was lost leaves ISR and
 * ELR.
 */
export type RegisterAt = { readonly phase: "fence" | "loss"; readonly cursor: Cursor };

export const REGISTER_START: RegisterAt = { phase: "fence", cursor: START };

/**
 * One turn of a registration, over at most `limit` partitions: `again` is where the next one begins. The position of
 * the record that the last one makes is the broker's epoch, and stands after the end of everything that an earlier
 * incarnation led; where little is to be done all of it is one batch.
 */
export function decideRegister(
  image: ClusterImage,
  ask: Registering,
  secret: string,
  at: RegisterAt,
  limit: number,
  context: DecideContext,
): Decision<RegisterReply> {
  const refusal = refusalOf(image, ask);
  if (refusal !== null) return { records: [], reply: refusal };
  const old = image.broker(ask.nodeId);
  // Another incarnation may have come in between.
  if (at.phase === "loss" && old?.fenced === false) return { records: [], reply: { ok: true, again: REGISTER_START } };
  const records: MetadataRecord[] = [];
  if (at.phase === "fence" && old !== null) {
    const block = fenceBlock(image, ask.nodeId, { from: at.cursor, limit }, context);
    if (block.next !== null)
      return { records: block.records, reply: { ok: true, again: { phase: "fence", cursor: block.next } } };
    records.push(...block.records);
  }
  const change = new DirectoryChange(image, ask);
  if (change.isWiped || change.gone !== null || ask.lost.length > 0 || hasConditions(image)) {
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
    ...(ask.heapBytes === undefined ? {} : { heapBytes: ask.heapBytes }),
    ...(ask.patienceMs === undefined ? {} : { patienceMs: ask.patienceMs }),
  });
  return { records, reply: { ok: true, again: null } };
}

/** Has a replica of this cluster ever been reported as full or offline? */
function hasConditions(image: ClusterImage): boolean {
  return image.directories.ids.some(isConditionId);
}

function rowCount(records: readonly MetadataRecord[]): number {
  return records.reduce((sum, record) => sum + (record.kind === "partitions-changed" ? record.rows.length : 0), 0);
}

/**
 * A new disk leaves every ISR and ELR, and so does each partition whose recovery lost something. Where no replica is
 * left eligible the partition waits until all replicas have reported their log ends (elections.ts): the first to
 * return may have less than another.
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
  const lost = new Set(ask.lost.map((replica) => `${replica.topicId}/${replica.partition}`));
  const all = isWiped || gone !== null || hasConditions(image);
  return changeBlock(
    image,
    { broker: id, wanted: (row) => row.holds && (all || row.inIsr || row.inElr), ...turn },
    context,
    (p, rules) => {
      const isLost = isWiped || lost.has(`${p.topicId}/${p.index}`);
      const directoriesIn = (next: Pick<PartitionImage, "isr" | "elr" | "lastKnownElr">) => {
        const directories = change.directoriesOf(p, next);
        return same(directories, p.directories) ? {} : { directories };
      };
      if (!isLost || (!p.isr.includes(id) && !p.elr.includes(id)))
        return changed(p, { isr: p.isr, elr: p.elr, leader: p.leader, ...directoriesIn(p) });
      const isr = p.isr.filter((member) => member !== id);
      const elr = p.elr.filter((member) => member !== id);
      const next = elected(p, isr, elr, {
        alive: (other) => isAlive(image, other),
        minIsr: rules.minIsr(p),
        unclean: rules.electsUnclean({ isr, elr }),
      });
      const after = { ...next, lastKnownElr: next.isr.length + next.elr.length === 0 ? [id] : [] };
      return changed(p, { ...after, ...directoriesIn(after) });
    },
  );
}

/** The broker's own state changes before its partitions do, so that no other node relies on the old one. */
function inState(broker: BrokerState, state: Pick<BrokerState, "fenced" | "stopping">, block: Block): Block {
  if (broker.fenced === state.fenced && broker.stopping === state.stopping) return block;
  const change = { kind: "broker-changed", id: broker.id, epoch: broker.epoch, ...state } as const;
  return { ...block, records: [change, ...block.records] };
}

/**
 * Fences the broker first, so that no other node relies on it; then, block by block, takes it out of every ISR that
 * has others, and moves its leaders. The last in-sync replica stays, without a leader. A walk from the start over a
 * broker that is fenced already finishes what another controller began.
 */
export function fenceBlock(image: ClusterImage, id: NodeId, turn: Turn, context: DecideContext): Block {
  const broker = image.broker(id);
  if (broker === null) return { records: [], next: null };
  const alive = (other: NodeId) => other !== id && isAlive(image, other);
  const block = changeBlock(image, { broker: id, wanted: (row) => row.inIsr, ...turn }, context, (p, rules) => {
    const minIsr = rules.minIsr(p);
    const { isr, elr } = withoutMember(p, id, minIsr);
    return changed(p, elected(p, isr, elr, { alive, minIsr, unclean: rules.electsUnclean(p) }));
  });
  return inState(broker, { fenced: true, stopping: false }, block);
}

/**
 * Unfences a broker that has caught up with its own registration, or whose disk responds again. Then the partitions
 * that waited for it get their leader.
 */
export function unfenceBlock(image: ClusterImage, id: NodeId, turn: Turn, context: DecideContext): Block {
  const broker = image.broker(id);
  // The broker may have been unregistered while its partitions got their leaders.
  if (broker === null || broker.unregistered === true) return { records: [], next: null };
  const alive = (other: NodeId) => other === id || isAlive(image, other);
  const block = changeBlock(
    image,
    { broker: id, wanted: (row) => row.holds && row.leader < 0, ...turn },
    context,
    (p, rules) =>
      changed(p, elected(p, p.isr, p.elr, { alive, minIsr: rules.minIsr(p), unclean: rules.electsUnclean(p) })),
  );
  return inState(broker, { fenced: false, stopping: false }, block);
}

/**
 * Controlled shutdown: leaders move to others that have everything. What only this broker can lead stays with it until
 * it goes.
 *
 * @param of "ordinary" leaves it the coordinators too: it reads out what they know for as long as it takes its lease
 * to stand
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
    const minIsr = rules.minIsr(p);
    const { isr, elr } = withoutMember(p, id, minIsr);
    return changed(p, elected(p, isr, elr, { alive, minIsr, unclean: false }));
  });
  return inState(broker, { fenced: false, stopping: true }, block);
}

/**
 * May others lead in place of this broker, which is silent or whose disk hangs? Only while most brokers that are up go
 * on: where one storage is behind all disks, moving leaders around and shrinking ISRs is worse than waiting.
 */
export function majorityRemainsWithout(image: ClusterImage, id: NodeId): boolean {
  const up = image.brokers().filter((broker) => !broker.fenced);
  return (
    image.broker(id)?.stopping === true ||
    up.filter((broker) => broker.id !== id && !broker.stopping).length * 2 > up.length
  );
}

/** Resumes what an earlier controller may have left half done for this broker, by the state that it is in. */
export function resumeInterrupted(image: ClusterImage, id: NodeId, turn: Turn, context: DecideContext): Block {
  const broker = image.broker(id);
  if (broker === null) return { records: [], next: null };
  // A broker that asked others to lead asks again. One that was silent may still rely on its lease.
  if (broker.stopping && !broker.fenced) return stopBlock(image, id, turn, context, "ordinary");
  return (broker.fenced ? fenceBlock : unfenceBlock)(image, id, turn, context);
}

/**
 * The most partitions that may be in sync on a broker that is up and is unregistered. They lose it in one batch with
 * its registration, which must not hold the controller up.
 */
const PARTITIONS_MAX = 10_000;

/**
 * A broker that is gone for good is unregistered, as in Kafka: it is listed no more and gets no new replicas, while
 * its partitions go on naming it until they are
 * reassigned. What it alone has in sync stays its own: should it come back with that disk, it leads again; with
 * another one it does not.
 */
export function decideUnregister(image: ClusterImage, id: NodeId, context: DecideContext): Decision<AdminReply> {
  const answer = (
    result: Pick<AdminResult, "error" | "message">,
    records: readonly MetadataRecord[] = [],
  ): Decision<AdminReply> => ({
    records,
    reply: { error: null, message: null, results: [{ ...result, name: String(id) }] },
  });
  const broker = image.broker(id);
  if (broker === null || broker.unregistered === true)
    return answer({ error: "BROKER_ID_NOT_REGISTERED", message: `Broker ID ${id} is not currently registered` });
  // The partitions of a broker that is fenced already have gone elsewhere, or are on their way.
  const { records, next } = broker.fenced
    ? { records: [], next: null }
    : fenceBlock(image, id, { from: START, limit: PARTITIONS_MAX }, context);
  if (next !== null)
    return answer({
      error: "POLICY_VIOLATION",
      message: `broker ${id} is running and is in the ISR of too many partitions to be removed in one operation: stop it first`,
    });
  return answer({ error: "NONE", message: null }, [
    ...records,
    { kind: "broker-unregistered", id, secret: `${context.uuid()}${context.uuid()}` },
    ...cordonRemoval(image, String(id)),
  ]);
}

/** The cordon of a drain would otherwise apply to the next broker with this id. */
function cordonRemoval(image: ClusterImage, name: string): readonly MetadataRecord[] {
  if (!image.config("broker", name).has(CORDONED)) return [];
  return [{ kind: "config-changed", type: "broker", name, changes: [{ name: CORDONED, value: null }] }];
}
