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
import type { BrokerRegistration } from "../broker-facing-interface.js";
import { wasLastEligible } from "./elections.js";

type Eligible = Parameters<typeof wasLastEligible>[0];
type Registering = BrokerRegistration & { readonly features: { readonly max: number } };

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
  /** The digest of the previous directories if one has disappeared; null if none has, or below feature level 6. */
  readonly gone: Uuid | null;
  /** The new value of `BrokerImage.formerDirectories`. */
  readonly former: readonly (readonly Uuid[])[];
  readonly #marksOffline: boolean;

  constructor(
    image: ClusterImage,
    readonly ask: Registering,
  ) {
    const old = image.broker(ask.nodeId);
    const before = old?.directories ?? [];
    const gone = before.filter((id) => !ask.directories.includes(id));
    const hasBoth = (set: readonly Uuid[]) =>
      [before, ask.directories].every((ids) => ids.some((id) => set.includes(id)));
    this.isWiped = old !== null && ![before, ...(old.formerDirectories ?? [])].some(hasBoth);
    const isRecorded = image.featureLevel >= MISSING_LOGS_LEVEL && before.length > 0;
    this.gone = isRecorded && gone.length > 0 ? digestOf(before) : null;
    const sets = isRecorded ? [before, ...(old?.formerDirectories ?? [])] : [];
    this.former = sets.filter((set) => digestOf(set) !== digestOf(ask.directories)).slice(0, FORMER_SETS_MAX);
    // A broker excluded from a takeover of Kafka has never had a directory, and its data loss was already accepted.
    this.#marksOffline = ask.features.max >= MISSING_LOGS_LEVEL && before.length > 0;
  }

  /**
   * Returns the partition's directory ids after the registration. Disk conditions that the broker reported are cleared,
   * since it may now run an older build that would never clear them. The exception is the last eligible replica: a new
   * disk may be an empty mount point or a mistyped path, so that replica is offline until the broker finds a log or the
   * loss is accepted.
   */
  directoriesOf(p: PartitionImage, next: Eligible): readonly Uuid[] {
    const id = this.ask.nodeId;
    const [own = NO_UUID] = this.ask.directories;
    const mayBeMissing = this.isWiped || conditionOf(p, id) === "offline";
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
