/**
 * What a registration records about a replica whose complete log may be in a directory that the broker no longer has.
 *
 * Example: broker 1 starts on /typo instead of /data, fetches a partition again, and becomes its only in-sync replica.
 * It then returns to /data, and finds its older log there. Only /typo has all committed records, so the partition must
 * wait for that directory or for an operator.
 */
import { NO_UUID, type Uuid } from "../../../platform/base/ids.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import type { PartitionImage } from "../../metadata/image.js";
import { MISSING_LOGS_LEVEL } from "../../metadata/records.js";
import {
  awaitedDirectory,
  conditionOf,
  isConditionId,
  withAwaited,
  withCondition,
} from "../../metadata/replica-condition.js";
import type { BrokerRegistration } from "../coordination.js";
import { wasLastEligible } from "./elections.js";

type Registering = BrokerRegistration & { readonly features: { readonly max: number } };

/** How a registration's directories differ from those of the broker's previous one. */
export class DirectoryChange {
  /** No previous directory remains. */
  readonly isWiped: boolean;
  /** One of the directories that have disappeared; null if none has, or if older builds may read the metadata. */
  readonly gone: Uuid | null;
  readonly #hasAdded: boolean;
  readonly #isRestart: boolean;
  readonly #marksOffline: boolean;

  constructor(
    image: ClusterImage,
    readonly ask: Registering,
  ) {
    const old = image.broker(ask.nodeId);
    const before = old?.directories ?? [];
    const gone = before.filter((id) => !ask.directories.includes(id));
    this.isWiped = old !== null && gone.length === before.length;
    this.gone = image.featureLevel >= MISSING_LOGS_LEVEL ? (gone[0] ?? null) : null;
    this.#hasAdded = ask.directories.some((id) => !before.includes(id));
    this.#isRestart = old?.incarnation !== ask.incarnation;
    // A broker that a takeover excluded has never had a directory, and its loss was accepted then.
    this.#marksOffline = ask.features.max >= MISSING_LOGS_LEVEL && before.length > 0;
  }

  /**
   * The row's directories after the registration. Conditions that the broker has reported end: it may run an older
   * build now, which would never withdraw them. The exception is the last eligible replica. A new disk may be an empty
   * mount point or a mistyped path, so that replica is offline until the broker finds a log or the loss is accepted.
   */
  directoriesOf(p: PartitionImage, next: Parameters<typeof wasLastEligible>[0], isLost: boolean): readonly Uuid[] {
    const id = this.ask.nodeId;
    const [own = NO_UUID] = this.ask.directories;
    const mayBeMissing = this.isWiped || conditionOf(p, id) === "offline";
    const condition = this.#marksOffline && mayBeMissing && wasLastEligible(next, id) ? "offline" : "online";
    const awaited = this.#awaited(p, isLost);
    if (awaited !== null) return withAwaited(p, id, condition, awaited);
    const directories = p.directories.map((old, i) =>
      p.replicas[i] === id && (this.isWiped || isConditionId(old)) ? own : old,
    );
    return withCondition({ replicas: p.replicas, directories }, id, condition, own);
  }

  #awaited(p: PartitionImage, isLost: boolean): Uuid | null {
    const id = this.ask.nodeId;
    const recorded = awaitedDirectory(p, id);
    // A log that was lost without an added directory is in a previous one, and has only lost its tail.
    const gone = isLost && !this.#hasAdded ? null : this.gone;
    if (wasLastEligible(p, id)) return recorded ?? (conditionOf(p, id) === "offline" || !this.#hasAdded ? null : gone);
    const eligible = [...p.isr, ...p.elr];
    if (eligible.length !== 1 || eligible[0] !== id) return null;
    // A broker reports missing logs with a second registration, once it has the metadata.
    return (this.#isRestart ? null : recorded) ?? gone;
  }
}
