/**
 * What a registration records about a replica whose complete log may be in a directory that the broker no longer has.
 *
 * Example: broker 1 starts on /typo instead of /data, fetches a partition again, and becomes its only in-sync replica.
 * It then returns to /data, and finds its older log there. Only /typo has all committed records, so the partition must
 * wait for that directory or for an operator.
 */
import { NO_UUID, type Uuid } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { PartitionImage } from "../../metadata/image-interfaces.js";
import { MISSING_LOGS_LEVEL } from "../../metadata/records.js";
import {
  awaitedDigest,
  conditionOf,
  digestOf,
  isConditionId,
  withAwaited,
  withCondition,
} from "../../metadata/replica-disk-condition.js";
import { wasLastEligible } from "../../metadata/replica-standing.js";
import type { BrokerRegistration } from "../broker-facing-interface.js";

type Eligible = Parameters<typeof wasLastEligible>[0];

/**
 * How many former sets of log directories are kept per broker. A partition that waits for an older set resumes only
 * with exactly that set, or after data loss is accepted.
 */
const FORMER_SETS_MAX = 16;

/** How a registration's directories differ from those of the broker's previous one. */
export class DirectoryChange {
  /**
   * Whether all of the previous directories are missing, and the new ones were never used next to them. If two disks
   * fail in turn, the one that has returned may have complete logs, which the broker checks as after any other change.
   */
  readonly isWiped: boolean;
  /** Whether a directory was last shut down before the previous registration, and so lacks what was written since. */
  readonly isOlderCopy: boolean;
  /** The digest of the previous directories if one has disappeared; null if none has, or below feature level 6. */
  readonly gone: Uuid | null;
  /** The new value of `BrokerImage.formerDirectories`. */
  readonly former: readonly (readonly Uuid[])[];
  readonly #marksOffline: boolean;

  constructor(
    image: ClusterImage,
    readonly ask: BrokerRegistration,
  ) {
    const old = image.broker(ask.nodeId);
    const before = old?.directories ?? [];
    const gone = before.filter((id) => !ask.directories.includes(id));
    const hasBoth = (set: readonly Uuid[]) =>
      [before, ask.directories].every((ids) => ids.some((id) => set.includes(id)));
    this.isWiped = old !== null && ![before, ...(old.formerDirectories ?? [])].some(hasBoth);
    // Unregistering a broker also raises its epoch.
    const isRestart = old !== null && old.unregistered !== true && old.incarnation !== ask.incarnation;
    // A directory that was absent from the previous registration has missed nothing.
    const shutdowns = ask.cleanShutdowns?.filter(({ directory }) => before.includes(directory)) ?? [];
    this.isOlderCopy = isRestart && shutdowns.some(({ epoch }) => epoch < old.epoch);
    const isRecorded = image.featureLevel >= MISSING_LOGS_LEVEL && before.length > 0;
    this.gone = isRecorded && gone.length > 0 ? digestOf(before) : null;
    const sets = isRecorded ? [before, ...(old?.formerDirectories ?? [])] : [];
    this.former = sets.filter((set) => digestOf(set) !== digestOf(ask.directories)).slice(0, FORMER_SETS_MAX);
    // A broker excluded from a takeover of Kafka has never had a directory, and its data loss was already accepted.
    this.#marksOffline = before.length > 0;
  }

  /**
   * Returns the partition's directory ids after the registration. Disk conditions that the broker reported are cleared,
   * and it reports again those that still hold. The exception is the last eligible replica: a missing log may be due to
   * an empty mount point or a mistyped path, so that replica is offline until the broker finds a log or the loss is
   * accepted.
   */
  directoriesOf(p: PartitionImage, next: Eligible, isMissing: boolean): readonly Uuid[] {
    const id = this.ask.nodeId;
    const [own = NO_UUID] = this.ask.directories;
    const mayBeMissing = isMissing || conditionOf(p, id) === "offline";
    const condition = this.#marksOffline && mayBeMissing && wasLastEligible(next, id) ? "offline" : "online";
    const awaited = this.#awaited(p, next);
    if (awaited !== null) return withAwaited(p, id, condition, awaited);
    const directories = p.directories.map((old, i) =>
      p.replicas[i] === id && (this.isWiped || isConditionId(old)) ? own : old,
    );
    return withCondition({ replicas: p.replicas, directories }, id, condition, own);
  }

  /**
   * Returns the digest of the missing directories that the replica must wait for. Every eligible replica is marked,
   * because it becomes the last eligible one if the others lose their logs first.
   */
  #awaited(p: PartitionImage, next: Eligible): Uuid | null {
    const id = this.ask.nodeId;
    const isComplete = next.isr.includes(id) || next.elr.includes(id) || wasLastEligible(next, id);
    return isComplete ? (awaitedDigest(p, id) ?? this.gone) : null;
  }
}
