/** Selects a file and a position at random, and damages the file if the cluster can tolerate that. */
import { EPOCH_CHECKPOINT, JOURNAL_HALVES, segmentName } from "../../../broker/log/files/file-names.js";
import { decodeJournal } from "../../../broker/log/journal/journal-format.js";
import { NON_DURABLE_LIST } from "../../../broker/replication/non-durable-replicas.js";
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import type { FileDamage } from "../../sim-host/disk-faults.js";
import { type FileContent, PAGE_BYTES } from "../../sim-host/file-content.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { SimNode } from "../cluster/node.js";
import { getOrInsert } from "../map-helpers.js";
import { intactBatches, nextIntactBatch, type StoredBatch, type StoredSegment } from "../probes/intact-batches.js";
import { isJournal } from "../probes/journal-probe.js";
import { kindOf } from "./disk-faults.js";
import type { FaultContext } from "./fault-context.js";
import { FAILING_SEGMENTS, unreadableFiles } from "./read-error-limit.js";
import { recoveryPointOf, type StoredReplica } from "./replica-damage-tracker.js";

export const FILES = ["any", "segment", "oldest", "closed", "newest", "journal", "hole", "non-durable-list"] as const;
type Files = (typeof FILES)[number];
type Kind = FileDamage["is"];

/** "restart" means that a running node cannot notice the damage before it restarts. */
export type Outcome = "none" | "done" | "restart";

/** The files of a partition that the broker can rebuild from its segments. */
const DERIVED = new RegExp(`(\\.(index|timeindex|txnindex|txnsum|snapshot|producers)|/${EPOCH_CHECKPOINT})$`);
/** The checksum of a batch does not cover the base offset, length and leader epoch in its first bytes. */
const UNCHECKED_BYTES = 16;
const EPOCH_BYTES = 4;

export function damageRandomFile(stage: FaultContext, node: SimNode, kind: Kind, files: Files): Outcome {
  const { seeded, corruption, sim } = stage;
  if (corruption.isCorrupt(node.id)) return "none";
  if (kind === "unreadable" && unreadableFiles(node, sim.nowMs) >= FAILING_SEGMENTS - 1) return "none";
  const hasJournal = () => node.machine.disk.tree.files().some(({ path }) => isJournal(path));
  if (files === "journal")
    return hasJournal() ? damageOther(stage, node, kind, isJournal) : damageRandomFile(stage, node, kind, "newest");
  if (files === "non-durable-list") return damageOther(stage, node, kind, (path) => path.endsWith(NON_DURABLE_LIST));
  if (files === "any" && seeded.chance(0.6))
    return damageOther(stage, node, kind, (path) => !path.endsWith(".log") || path.includes("/quorum/"));
  const targets = corruption.replicas.replicasOn(node);
  if (targets.length === 0) return "none";
  // Other replicas of the same partition are preferred, because simultaneous damage is the hardest case.
  const shared = targets.filter(({ state }) =>
    state.replicas.some((id) => corruption.replicas.damaged.of(id, state.topicId, state.index) !== null),
  );
  const replica = seeded.pick(shared.length > 0 && seeded.chance(0.7) ? shared : targets);
  return damageSegment(stage, replica, kind, files) ? "done" : "none";
}

function damageSegment(stage: FaultContext, replica: StoredReplica, kind: Kind, files: Files): boolean {
  const {
    seeded,
    corruption: { replicas },
  } = stage;
  const { node, state, topic, directory } = replica;
  const all = replicas.segmentsOf(replica);
  const used = all.filter(({ batches }) => batches.length > 0);
  const newest = all.at(-1);
  const closed = used.filter((one) => one !== newest);
  const candidates = {
    oldest: closed.slice(0, 1),
    closed,
    newest: used.slice(-1),
    hole: used.slice(-1),
    any: used,
    segment: used,
    journal: [],
    "non-durable-list": [],
  }[files];
  if (candidates.length === 0) return false;
  const segment = seeded.pick(candidates);
  const batch = files === "newest" && seeded.chance(0.7) ? segment.batches.at(-1) : seeded.pick(segment.batches);
  if (batch === undefined || batch.end > segment.content.size) return false;
  // A segment's successor proves that it was synced, but only if the successor's name is durable.
  const isClosed = all.some(
    ({ base, content }) =>
      base > segment.base && node.machine.disk.tree.durableFile(pathOf(directory, base)) === content,
  );
  const syncedEnd = isClosed ? Infinity : Math.max(segment.base, recoveryPointOf(replica));
  // The documented exceptions: a changed offset in a compacted log, and a changed epoch in the tail.
  const isHeaderChecked =
    !replicas.isCompacted(topic) && batch.last < (segment === used.at(-1) ? recoveryPointOf(replica) : syncedEnd);
  const how = drawForBatch(seeded, kind, segment.content, batch, isHeaderChecked ? 0 : UNCHECKED_BYTES);
  if (isPlausibleEpoch(all, batch, how)) return false;
  const batches = segment.batches.filter((one) => isHit(one, how));
  const [first, last] = [batches[0] ?? batch, batches.at(-1) ?? batch];
  if (!stage.flag("hot") && mayBeServed(segment, segment === newest, kind)) return false;
  // Recovery keeps a corrupt batch for repair if an intact one follows it.
  const isHole = files === "hole" && kind === "flipped" && !replicas.isCompacted(topic) && hasSuccessor(segment, last);
  if (files === "hole" && !isHole) return false;
  const isTail = (last.last >= syncedEnd && !isHole) || (!isClosed && (kind === "removed" || kind === "shortened"));
  const path = pathOf(directory, segment.base);
  const loss = {
    batches: kind === "removed" ? [...batches, ...journaledBatches(node, path)] : batches,
    tailFrom: isTail ? first.base : Infinity,
    isSilent: isTail && (kind === "removed" || kind === "shortened"),
  };
  if (!replicas.survives(replica, loss)) return false;
  say(
    stage,
    node,
    path,
    how,
    `, offsets ${first.base} to ${last.last} of ${topic}-${state.index}${isTail ? ", in the tail" : ""}`,
  );
  // The journal cannot make bytes durable that it cannot read. That is a failed sync, which takes the disk offline.
  if (kind === "unreadable" && last.last >= runningDurableEnd(replica)) stage.corruption.beginFailing(node.id)();
  replicas.damageSegment(replica, segment, path, how, loss);
  return true;
}

/** The end of the synced batches, or Infinity if no running broker has the log open. */
function runningDurableEnd({ node, state }: StoredReplica): number {
  const replica = node.isUp ? node.current?.broker?.services.replicas.replica(state.topicId, state.index) : null;
  return replica?.log.durableEnd ?? Infinity;
}

function hasSuccessor({ content }: StoredSegment, { end }: StoredBatch): boolean {
  return nextIntactBatch(content.peekDurable(), end, null) !== null;
}

/** After a power loss, only the journal may have a segment's last batches. It does not recreate a removed file. */
function journaledBatches({ machine: { disk } }: SimNode, segment: string): readonly StoredBatch[] {
  const root = parentDirectory(parentDirectory(segment));
  const size = disk.cached(segment)?.length ?? 0;
  return JOURNAL_HALVES.flatMap((name) => decodeJournal(Buffer.from(disk.cached(`${root}/${name}`) ?? [])).redos)
    .filter(({ path, position, bytes }) => `${root}/${path}` === segment && position + bytes.length > size)
    .flatMap(({ bytes }) => [...intactBatches(bytes, null)]);
}

/**
 * Whether a flip only moves the boundary between two leader epochs. The records are intact, and only the epoch
 * checkpoint can contradict it, which may be older than the batch or damaged too.
 */
function isPlausibleEpoch(segments: readonly StoredSegment[], batch: StoredBatch, how: FileDamage): boolean {
  if (how.is !== "flipped") return false;
  const byte = batch.at + UNCHECKED_BYTES - 1 - (how.positions[0] ?? 0);
  if (byte < 0 || byte >= EPOCH_BYTES) return false;
  const epoch = batch.epoch ^ (1 << (8 * byte + how.bit));
  const all = segments.flatMap(({ batches }) => batches);
  const at = all.indexOf(batch);
  return epoch >= (all[at - 1]?.epoch ?? 0) && epoch <= (all[at + 1]?.epoch ?? Infinity);
}

/** A segment with neither a transaction index nor its checksum looks like one without aborted transactions. */
function isLastOfPair({ machine: { disk } }: SimNode, path: string, damaged: WeakSet<FileContent>): boolean {
  const [, stem, suffix] = /^(.*)\.(txnindex|txnsum)$/.exec(path) ?? [];
  if (stem === undefined) return false;
  const other = disk.tree.findFile(`${stem}.${suffix === "txnsum" ? "txnindex" : "txnsum"}`);
  return other === null || other.size === 0 || !other.isReadable() || damaged.has(other);
}

/**
 * Whether a running broker might send the damaged bytes to consumers. It serves the records that it has recently
 * written without verifying them again, which is a documented limit. Appending to a shortened file fills the gap with
 * zeros.
 */
function mayBeServed({ content }: StoredSegment, isNewest: boolean, kind: Kind): boolean {
  const hasPendingWrites = content.peek().length > content.size;
  const mayBeRecent = hasPendingWrites || content.writer?.halted === false;
  return mayBeRecent && (kind === "flipped" || (kind === "shortened" && (isNewest || hasPendingWrites)));
}

function damageOther(stage: FaultContext, node: SimNode, kind: Kind, isWanted: (path: string) => boolean): Outcome {
  const { seeded, corruption } = stage;
  const { disk } = node.machine;
  const byKind = new Map<string, { readonly path: string; readonly file: FileContent }[]>();
  for (const one of disk.tree.files()) {
    const isDamageable = (kind === "removed" || one.file.size > 0) && !one.file.volume.failed;
    // The metadata log tolerates damage only if the majority without this node has all entries, so no more may follow.
    if (isDamageable && isWanted(one.path) && !(node.isUp && one.path.includes("/quorum/")))
      getOrInsert(byKind, kindOf(one.path), () => []).push(one);
  }
  if (byKind.size === 0) return "none";
  const { path, file } = seeded.pick(byKind.get(seeded.pick([...byKind.keys()].sort())) ?? []);
  // A node cannot start without reading its journal, so a bad sector there requires a new disk.
  const isTail = isJournal(path) && kind !== "unreadable";
  const how = isTail
    ? drawForJournal(seeded, kind, file)
    : drawAt(seeded, kind, file, seeded.below(Math.max(1, file.size)));
  if (DERIVED.test(path) && !path.includes("/quorum/")) {
    if (isLastOfPair(node, path, corruption.replicas.derivedFiles)) return "none";
    corruption.replicas.derivedFiles.add(file);
    if (/\.(snapshot|producers)$/.test(path))
      corruption.replicas.damaged.lostSnapshots.add(path.split("/").at(-2) ?? "");
    say(stage, node, path, how);
    disk.damage(path, how);
    return "done";
  }
  if (isTail ? !corruption.replicas.damageJournal(node, path, how) : !corruption.mayCorrupt(node.id, "corrupt"))
    return "none";
  if (!isTail) corruption.damageFile(node.id, path, how);
  say(stage, node, path, how);
  return "restart";
}

function drawAt(seeded: SeededRandom, kind: Kind, { size }: FileContent, position: number): FileDamage {
  const from = position - (position % PAGE_BYTES); // the kernel reads whole pages
  switch (kind) {
    case "removed":
      return { is: kind };
    case "shortened":
      return { is: kind, size: seeded.chance(0.15) ? 0 : position };
    case "unreadable":
      return { is: kind, from, end: Math.min(size, from + PAGE_BYTES) };
    case "flipped":
      return { is: kind, positions: [position], bit: seeded.below(8) };
  }
}

/** Headers and batch boundaries are selected more often than their size warrants. */
function drawForBatch(
  seeded: SeededRandom,
  kind: Kind,
  file: FileContent,
  { at, end }: StoredBatch,
  skipBytes: number,
): FileDamage {
  if (kind === "shortened" && seeded.chance(0.4)) return { is: kind, size: at };
  const bytes = seeded.chance(0.3) ? Math.min(end - at, 2 * UNCHECKED_BYTES) : end - at;
  return drawAt(seeded, kind, file, at + skipBytes + seeded.below(bytes - skipBytes));
}

/** Usually damages the last frame. Recovery corrects a single wrong byte, so two are changed. */
function drawForJournal(seeded: SeededRandom, kind: Kind, file: FileContent): FileDamage {
  const { end, redos } = decodeJournal(file.peek());
  const reach = seeded.chance(0.7) ? (redos.at(-1)?.bytes.length ?? end) : end;
  const position = Math.max(0, Math.min(file.size, end) - 2 - seeded.below(Math.max(1, reach - 1)));
  const how = drawAt(seeded, kind, file, position);
  return how.is === "flipped" ? { ...how, positions: [position, position + 1] } : how;
}

function isHit({ at, end }: StoredBatch, how: FileDamage): boolean {
  switch (how.is) {
    case "removed":
      return true;
    case "shortened":
      return end > how.size;
    case "unreadable":
      return end > how.from && at < how.end;
    case "flipped":
      return how.positions.some((position) => position >= at && position < end);
  }
}

function pathOf(directory: string, base: number): string {
  return `${directory}/${segmentName(base, "log")}`;
}

function say({ sim }: FaultContext, { machine }: SimNode, path: string, how: FileDamage, detail = ""): void {
  sim.say(machine.name, () => `${path} is damaged: ${JSON.stringify(how)}${detail}`);
}
