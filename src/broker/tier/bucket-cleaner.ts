/**
 * Drives the deletion of objects: each round renews this cluster's claim, and then sweeps if `cleaner-state.ts` allows
 * it. It runs on the live broker with the lowest id, but safety does not depend on that.
 */
import { hasBucket } from "../../controller/metadata/image-implementation.js";
import { ObjectStoreError } from "../../platform/world/object-store.js";
import { expiryOf } from "../../platform/world/expiry-clocks.js";
import type { World } from "../../platform/world/world.js";
import type { DeletionReport } from "../../protocol/wire/internal/restore-tier-reports.js";
import { DeferredTask } from "../replication/deferred-task.js";
import type { ReplicaManagerParts } from "../replication/replica-manager-dependencies.js";
import { BucketClaims } from "./bucket-claims.js";
import { BucketSweeper } from "./bucket-sweeper.js";
import { type Bucket, storeError } from "./bucket.js";
import {
  type CleanerEvent,
  type CleanerState,
  decideObjectDeletion,
  nextCleanerState,
  ROUNDS_PER_DELAY,
  unconfirmedError,
} from "./cleaner-state.js";
import { SourceClaims } from "./source-claims.js";

type Parts = Pick<ReplicaManagerParts, "nodeId" | "coordination" | "settings">;

export class BucketCleaner {
  readonly sources: SourceClaims;
  #state: CleanerState = { name: "inactive" };
  readonly #claims: BucketClaims;
  readonly #sweeper: BucketSweeper;
  readonly #task: DeferredTask;
  /** The interval of the state's rounds, or 0 while inactive. */
  #scheduledMs = 0;

  constructor(
    readonly world: World,
    readonly parts: Parts,
    bucket: Bucket,
  ) {
    this.#claims = new BucketClaims(bucket, parts.coordination, () => ROUNDS_PER_DELAY * this.roundMs);
    this.sources = new SourceClaims(this.#claims);
    this.#sweeper = new BucketSweeper(bucket, parts.coordination, this.#claims);
    const delayMs = () => this.roundMs;
    this.#task = new DeferredTask(world, "claiming the bucket", delayMs, () => this.#round(), expiryOf(world).checks);
  }

  get roundMs(): number {
    return this.parts.settings.number("kontiki.remote.log.delete.delay.ms") / ROUNDS_PER_DELAY;
  }

  /** The keys of other clusters' claims, which suspend deletion. Empty unless this broker is the cleaner. */
  get foreignClaims(): readonly string[] {
    return this.#state.name === "contested" ? this.#state.claims : [];
  }

  /** Why deletion waits for `confirmDeletion`, or null. */
  get claimError(): string | null {
    return unconfirmedError(this.#state);
  }

  /** Why this broker may not look for the holds of restored clusters, which suspends deletion, or null. */
  get holdsError(): string | null {
    return this.#isActive() ? this.#sweeper.holdsError : null;
  }

  onImage(): void {
    const { coordination, nodeId } = this.parts;
    const { image } = coordination;
    const isActive =
      image.tiers.topics.size + image.tiers.tombstones.size > 0 &&
      image.brokers().find((broker) => !broker.fenced && hasBucket(broker))?.id === nodeId;
    const roundMs = isActive ? this.roundMs : 0;
    if (roundMs === this.#scheduledMs) return;
    this.#scheduledMs = roundMs;
    this.#on({ is: isActive ? "started" : "stopped" });
    this.#sweeper.restartCounts();
    this.sources.forget();
    if (isActive) this.#task.hurry();
  }

  /** @throws ObjectStoreError */
  findForeignClaims(): Promise<readonly string[]> {
    return this.#claims.findForeign();
  }

  /** Suspends deletion on whichever broker is the cleaner. @throws ObjectStoreError */
  suspend(prefix: string): Promise<void> {
    return this.#claims.suspend(prefix);
  }

  /** Resumes deletion after a full delay, unless the other cluster is still running. @throws ObjectStoreError */
  async removeForeignClaims(): Promise<readonly string[]> {
    const foreign = await this.#claims.removeForeign();
    this.#on({ is: "foreign-claims-removed" });
    return foreign;
  }

  /** Allows deletion without written claims, if the bucket rejects them. @throws ObjectStoreError */
  async confirmDeletion(validateOnly: boolean): Promise<DeletionReport> {
    if (!this.#isActive()) return { state: "inactive", writeError: null };
    if ((await this.#claims.findForeign()).length > 0) return { state: "contested", writeError: null };
    const writeError = (await this.#claims.findWriteError()) ?? this.claimError;
    if (writeError !== null && !validateOnly) {
      this.world.logger.warn(
        { detail: writeError },
        "an operator has allowed deletion from the bucket without a claim",
      );
      this.#on({ is: "confirmed" });
    }
    return { state: this.#state.name, writeError };
  }

  close(): void {
    this.#on({ is: "stopped" });
    this.world.own(this.#task.close(), "stopping the bucket cleaner");
  }

  readonly #isActive = (): boolean => this.#state.name !== "inactive";

  async #round(): Promise<void> {
    if (!this.#isActive()) return;
    const { tiers } = this.parts.coordination.image;
    const outcome = await this.#claims.renew(this.#isActive).catch(storeError);
    this.#on({ is: "round", tiers, outcome: outcome instanceof ObjectStoreError ? { is: "failed" } : outcome });
    this.#sweeper.onRound(decideObjectDeletion(this.#state));
    if (this.#isActive()) await this.#claims.renewHolds().catch(storeError);
    if (this.#isActive()) await this.sources.watch(this.parts.coordination.image.tiers).catch(storeError);
    this.#task.ask();
  }

  #on(event: CleanerEvent): void {
    const before = this.#state;
    const after = (this.#state = nextCleanerState(before, event));
    if (decideObjectDeletion(after) === null) this.#sweeper.stop();
    if (after.name === "contested" && before.name !== "contested")
      this.world.logger.error(
        { claims: after.claims },
        'another cluster uses these objects in the bucket, so none are deleted: stop that cluster, then run "kontiki tier claim"',
      );
    if (unconfirmedError(after) !== null && unconfirmedError(before) === null)
      this.world.logger.error(
        { detail: unconfirmedError(after) },
        'the bucket rejects writes, so no object is deleted: if it is full, run "kontiki tier free"',
      );
  }
}
