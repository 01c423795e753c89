/** The only code that deletes a partition's objects. The cleaner decides when, and by which metadata. */
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import {
  alignmentMarker,
  ownedPrefixes,
  rowOf,
  type TierRow,
  type TierTable,
} from "../../controller/metadata/tier-table.js";
import { assert } from "../../platform/base/assert.js";
import { ObjectStoreError } from "../../platform/world/object-store.js";
import type { ReplicaManagerParts } from "../replication/replica-manager-dependencies.js";
import type { BucketClaims } from "./bucket-claims.js";
import { type Bucket, storeError } from "./bucket.js";
import { ROUNDS_PER_DELAY } from "./cleaner-state.js";
import { findGarbage, isReferenced, sweptBelow } from "./find-garbage.js";
import { generationOf, parseKey } from "./object-formats.js";
import { RemoteLog } from "./remote-log.js";
import type { HeldGenerations } from "./restore-holds.js";
import { extendStreak, type FailureStreak, isPersistent } from "./tier-problems.js";
import { unlessLost } from "./restore/search-bucket.js";

/** Unchanged partitions are swept this often, for writes of a stale leader that arrived late. A day by default. */
const FULL_SWEEP_ROUNDS = 96 * ROUNDS_PER_DELAY;
/** A tombstone is kept until its prefix has been empty this often, for the same reason. */
const TOMBSTONE_SWEEPS = 8 * ROUNDS_PER_DELAY;
const CONCURRENT_REMOVALS = 32;
const COMMIT_MS = 5_000;

/** A replica that has been out of sync since tiering was disabled has not told its leader where it starts. */
function awaitsAlignment(image: MetadataImage, prefix: string): boolean {
  const index = Number(prefix.slice(prefix.lastIndexOf("-") + 1));
  const topic = [...image.topics()].find(({ id }) => alignmentMarker(image.clusterId, id, index) === prefix);
  const { replicas = [], isr = [] } = topic?.partition(index) ?? {};
  return isr.length < replicas.length;
}

/** A claim of the sources adds objects that no sweep has seen. */
const sweptKey = ({ path, inherited }: RemoteLog) => `${path}${inherited.length}`;

const prefixOf = (path: string) => path.replace(/\/\d+\/$/, "");

const holdsErrorText = ({ code, message }: ObjectStoreError) =>
  code === "corrupt"
    ? `nothing is deleted until a restored cluster's corrupt hold is replaced or expires. If that cluster no longer exists, delete the hold: ${message}`
    : `nothing is deleted until the broker can list and read all of remote.log.storage.url, where it looks for restored clusters: ${message}`;

export class BucketSweeper {
  /** The lasting error that prevents the search for holds, and thus every deletion, or null. */
  holdsError: string | null = null;
  #holdsFailures: FailureStreak | undefined;
  /** A sweep that was stopped never resumes, because a restore may have adopted its garbage meanwhile. */
  #state: "idle" | "sweeping" | "stopping" = "idle";
  /** By partition: the row of its last complete sweep. */
  readonly #swept = new Map<string, Pick<TierRow, "manifest" | "start"> & { readonly below: number }>();
  readonly #emptySweeps = new Map<string, number>();
  #held: HeldGenerations = new Map();
  #rounds = 0;

  constructor(
    readonly bucket: Bucket,
    readonly coordination: ReplicaManagerParts["coordination"],
    readonly claims: BucketClaims,
  ) {}

  /** Starts a sweep unless one is running. @param tiers the metadata whose garbage may be deleted, or null */
  onRound(tiers: TierTable | null): void {
    if (++this.#rounds % FULL_SWEEP_ROUNDS === 0) this.#swept.clear();
    if (tiers !== null && this.#state === "idle") this.bucket.world.own(this.#sweep(tiers), "sweeping the bucket");
  }

  stop(): void {
    if (this.#state === "sweeping") this.#state = "stopping";
  }

  /** Another broker may have been the cleaner, or the rounds have a new interval. */
  restartCounts(): void {
    this.#emptySweeps.clear();
  }

  get #mayDelete(): boolean {
    assert(this.#state !== "idle", "only a sweep deletes objects");
    return this.#state === "sweeping";
  }

  async #sweep({ topics, tombstones }: TierTable): Promise<void> {
    this.#state = "sweeping";
    if (!(await this.#readHolds())) this.stop();
    for (const [prefix] of tombstones.entries())
      if (this.#mayDelete) await this.#sweepTombstone(prefix).catch(storeError);
    for (const [topicId, { prefix, rows, sources }] of topics.entries())
      for (const [partition, row] of rows.entries()) {
        // Inherited objects are not even listed until they are claimed.
        const inherited = sources?.isClaimed === true ? row.inherited : [];
        const remote = new RemoteLog(this.bucket, prefix, Number(partition), inherited);
        const swept = this.#swept.get(sweptKey(remote));
        if (this.#mayDelete && (swept?.manifest !== row.manifest || swept.start !== row.start))
          await this.#sweepPartition(topicId, remote, row, swept?.below ?? 0).catch(storeError);
      }
    this.#state = "idle";
  }

  /** @returns false if the holds are unknown */
  async #readHolds(): Promise<boolean> {
    const held = await this.claims.findHeld().catch(storeError);
    if (held instanceof ObjectStoreError) {
      this.#holdsFailures = extendStreak(this.#holdsFailures, held.message, this.bucket.world.clock.nowMs());
      const isLasting = held.code === "denied" || held.code === "corrupt" || isPersistent(this.#holdsFailures);
      if (isLasting) this.holdsError = holdsErrorText(held);
      return false;
    }
    [this.holdsError, this.#holdsFailures] = [null, undefined];
    if ([...this.#held].some(([path, generation]) => (held.get(path) ?? 0) < generation)) this.#swept.clear();
    const { topics, tombstones } = this.coordination.image.tiers;
    const added = new Set([...held.keys()].filter((path) => !this.#held.has(path)).map(prefixOf));
    const own = new Set([...topics.values()].flatMap(ownedPrefixes));
    const prefixes = [...added].filter((prefix) => own.has(prefix) || tombstones.get(prefix) !== undefined);
    if (prefixes.length > 0)
      this.bucket.world.logger.warn(
        { prefixes },
        "another cluster has restored these topics, so the objects that it has inherited are not deleted: if it is a rehearsal, delete its topics afterwards",
      );
    this.#held = held;
    return true;
  }

  #isHeld(key: string): boolean {
    const nameAt = key.lastIndexOf("/") + 1;
    return generationOf(key.slice(nameAt)) <= (this.#held.get(key.slice(0, nameAt)) ?? -1);
  }

  async #sweepPartition(topicId: string, remote: RemoteLog, row: TierRow, below: number): Promise<void> {
    if (row.manifest === null) return;
    // The committed start may be higher than the manifest's, and a full bucket accepts no new manifest.
    const manifest = { ...(await remote.read(row.manifest, "manifest")), row };
    if ((await this.#remove(keysOf(remote.objectsAfterRestore()))) === null) return;
    const isSpared = (key: string) => this.#isAdopted(topicId, remote, row, parseKey(key)?.id ?? "");
    const first = (this.#held.get(remote.path) ?? -1) + 1;
    if ((await this.#remove(findGarbage(remote, manifest, below, first), isSpared)) !== null)
      this.#swept.set(sweptKey(remote), { manifest: row.manifest, start: row.start, below: sweptBelow(manifest) });
  }

  /** A rebuilt list references garbage of the `swept` row if the bucket has lost the committed copy of its records. */
  async #isAdopted(topicId: string, remote: RemoteLog, swept: TierRow, id: string): Promise<boolean> {
    const tier = this.coordination.image.tiers.topics.get(topicId);
    if (tier?.prefix !== remote.prefix || generationOf(id) > swept.generation) return false;
    const row = rowOf(tier, remote.partition);
    const manifest = await unlessLost(remote.manifest(row));
    return manifest !== null && (await unlessLost(isReferenced(remote, { ...manifest, row }, id))) === true;
  }

  async #sweepTombstone(prefix: string): Promise<void> {
    const tombstone = this.coordination.image.tiers.tombstones.get(prefix);
    if (tombstone === undefined || [...this.#held.keys()].some((path) => prefixOf(path) === prefix)) return;
    const count = await this.#remove(keysOf(this.bucket.list(`${prefix}/`)));
    // The count starts again until all replicas are in sync, which gives their leader time to align them.
    const isAwaited = typeof tombstone === "number" && awaitsAlignment(this.coordination.image, prefix);
    const sweeps = count === 0 && !isAwaited ? (this.#emptySweeps.get(prefix) ?? 0) + 1 : 0;
    this.#emptySweeps.set(prefix, sweeps);
    if (sweeps < TOMBSTONE_SWEEPS) return;
    this.#emptySweeps.delete(prefix);
    await this.coordination.admin({ kind: "update-tier", update: { op: "forget", prefix } }, COMMIT_MS);
  }

  /** @returns the number of removed objects, or null if deletion was suspended meanwhile */
  async #remove(keys: AsyncIterable<string>, isSpared?: (key: string) => Promise<boolean>): Promise<number | null> {
    const batch: string[] = [];
    let count = 0;
    const flush = async () => {
      if (isSpared !== undefined) for (const key of batch.splice(0)) if (!(await isSpared(key))) batch.push(key);
      // A restore may have begun since this round's claim.
      if (batch.length > 0 && (await this.claims.findForeign()).length > 0) this.stop();
      if (!this.#mayDelete) return false;
      count += (await Promise.all(batch.splice(0).map((key) => this.bucket.remove(key)))).length;
      return true;
    };
    for await (const key of keys) {
      assert(parseKey(key) !== null, "unknown objects are never deleted");
      if (this.#isHeld(key)) continue;
      if (batch.push(key) === CONCURRENT_REMOVALS && !(await flush())) return null;
    }
    return (await flush()) ? count : null;
  }
}

async function* keysOf(objects: AsyncIterable<{ readonly key: string }>): AsyncGenerator<string> {
  for await (const { key } of objects) if (parseKey(key) !== null) yield key;
}
