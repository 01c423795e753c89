/**
 * The only code that deletes a partition's objects. It runs on the live broker with the lowest id, but safety does not
 * depend on that. It deletes only what was already garbage a full delay ago, and only if no other cluster has claimed
 * the objects since then. See docs/internals/tiered-storage.md.
 */
import type { TierUpdate } from "../../controller/coordination/admin-command-types.js";
import { hasBucket } from "../../controller/metadata/image-implementation.js";
import type { TierTable } from "../../controller/metadata/tier-table.js";
import { toHex } from "../../platform/base/bytes.js";
import { expiryOf } from "../../platform/world/expiry-clocks.js";
import type { World } from "../../platform/world/side-effects-interface.js";
import { DeferredTask } from "../replication/deferred-task.js";
import type { ReplicaManagerParts } from "../replication/replica-manager-dependencies.js";
import { type Bucket, storeError } from "./bucket.js";
import { findGarbage, sweptBelow } from "./find-garbage.js";
import { parseKey } from "./object-formats.js";
import { RemoteLog } from "./remote-log.js";

const ROUNDS_PER_DELAY = 3;
/** Unchanged partitions are swept this often, for writes of a stale leader that arrived late. A day by default. */
const FULL_SWEEP_ROUNDS = 96 * ROUNDS_PER_DELAY;
/** A tombstone is kept until its prefix has been empty this often, for the same reason. */
const TOMBSTONE_SWEEPS = 8 * ROUNDS_PER_DELAY;
const CONCURRENT_REMOVALS = 32;
const COMMIT_MS = 5_000;

type Parts = Pick<ReplicaManagerParts, "nodeId" | "coordination" | "settings">;

const claimPath = (prefix: string) => `${prefix.slice(0, prefix.indexOf("/"))}/claims/`;

/** The directories of claims: this cluster's, and those of the clusters from which it has restored topics. */
function claimPaths({ topics, tombstones }: TierTable): ReadonlySet<string> {
  const prefixes = [
    ...Array.from(topics.values(), ({ prefix }) => prefix),
    ...Array.from(tombstones.entries(), ([key]) => key),
  ];
  return new Set(prefixes.map(claimPath));
}

const claimOf = (key: string) => key.slice(key.lastIndexOf("/") + 1);

export class BucketCleaner {
  /** The keys of other clusters' claims, which suspend deletion. Empty unless this broker is the cleaner. */
  foreignClaims: readonly string[] = [];
  /** The metadata at the start of the latest consecutive rounds without a foreign claim, oldest first. */
  #history: TierTable[] = [];
  readonly #swept = new Map<string, { readonly manifest: string; readonly below: number }>();
  readonly #emptySweeps = new Map<string, number>();
  readonly #task: DeferredTask;
  #rounds = 0;
  /** The interval of the rounds in `#history`, or 0 while inactive. */
  #scheduledMs = 0;
  #isActive = false;
  #isSweeping = false;

  constructor(
    readonly world: World,
    readonly parts: Parts,
    readonly bucket: Bucket,
  ) {
    const delayMs = () => this.roundMs;
    this.#task = new DeferredTask(world, "claiming the bucket", delayMs, () => this.#round(), expiryOf(world).checks);
  }

  get roundMs(): number {
    return this.parts.settings.number("kontiki.remote.log.delete.delay.ms") / ROUNDS_PER_DELAY;
  }

  onImage(): void {
    const { coordination, nodeId } = this.parts;
    const { image } = coordination;
    this.#isActive =
      image.tiers.topics.size + image.tiers.tombstones.size > 0 &&
      image.brokers().find((broker) => !broker.fenced && hasBucket(broker))?.id === nodeId;
    const roundMs = this.#isActive ? this.roundMs : 0;
    if (roundMs === this.#scheduledMs) return;
    this.#scheduledMs = roundMs;
    this.#history = [];
    this.foreignClaims = [];
    this.#emptySweeps.clear();
    if (this.#isActive) this.#task.hurry();
  }

  /** @throws ObjectStoreError */
  async findForeignClaims(): Promise<readonly string[]> {
    return this.#foreign(await this.#listClaims());
  }

  /** Suspends deletion on whichever broker is the cleaner, with a claim of no cluster. @throws ObjectStoreError */
  suspend(prefix: string): Promise<void> {
    return this.bucket.put(claimPath(prefix) + "0".repeat(16), new TextEncoder().encode("kontiki tier restore"));
  }

  /** Resumes deletion after a full delay, unless the other cluster is still running. @throws ObjectStoreError */
  async removeForeignClaims(): Promise<readonly string[]> {
    const foreign = await this.findForeignClaims();
    for (const key of foreign) await this.bucket.remove(key);
    this.foreignClaims = [];
    this.#history = [];
    return foreign;
  }

  close(): void {
    this.#isActive = false;
    this.#history = [];
    this.world.own(this.#task.close(), "stopping the bucket cleaner");
  }

  async #round(): Promise<void> {
    if (!this.#isActive) return;
    const { tiers } = this.parts.coordination.image;
    // After an outage, the other cluster needs a full delay to write its claim.
    const isSoleOwner = (await this.#claim().catch(storeError)) === true && this.#isActive;
    this.#history = isSoleOwner ? [...this.#history.slice(-ROUNDS_PER_DELAY), tiers] : [];
    if (++this.#rounds % FULL_SWEEP_ROUNDS === 0) this.#swept.clear();
    const [oldest] = this.#history;
    if (oldest !== undefined && this.#mayDelete && !this.#isSweeping)
      this.world.own(this.#sweep(oldest), "sweeping the bucket");
    this.#task.ask();
  }

  get #mayDelete(): boolean {
    return this.#history.length > ROUNDS_PER_DELAY;
  }

  async #listClaims(): Promise<readonly string[]> {
    const keys: string[] = [];
    for (const path of claimPaths(this.parts.coordination.image.tiers))
      for await (const { key } of this.bucket.list(path))
        if (/^[\da-f]{16}$/.test(key.slice(path.length))) keys.push(key);
    return keys;
  }

  #foreign(keys: readonly string[]): readonly string[] {
    return keys.filter((key) => !this.parts.coordination.image.tiers.claims.includes(claimOf(key)));
  }

  /** A claim is committed before it is written, so a listed claim that later metadata lacks is another cluster's. */
  async #claim(): Promise<boolean> {
    const listed = await this.#listClaims();
    const claim = toHex(this.world.random.bytes(8));
    await this.#commit({ op: "claim", claim, present: listed.map(claimOf) });
    const { tiers, clusterId } = this.parts.coordination.image;
    if (!tiers.claims.includes(claim) || !this.#isActive) return false;
    const foreign = this.#foreign(listed);
    if (foreign.length > 0 && this.foreignClaims.length === 0)
      this.world.logger.error(
        { claims: foreign },
        'another cluster uses these objects in the bucket, so none are deleted: stop that cluster, then run "kontiki tier claim"',
      );
    this.foreignClaims = foreign;
    // The newest listed claim is removed last, so the bucket always has one. Without the permission, none accumulate.
    const own = listed.filter((key) => !foreign.includes(key));
    const newest = tiers.claims.findLast((one) => own.some((key) => claimOf(key) === one));
    for (const key of own) if (claimOf(key) !== newest) await this.bucket.remove(key);
    for (const path of claimPaths(tiers)) await this.bucket.put(path + claim, new TextEncoder().encode(clusterId));
    for (const key of own) if (claimOf(key) === newest) await this.bucket.remove(key);
    return foreign.length === 0;
  }

  async #commit(update: TierUpdate): Promise<void> {
    await this.parts.coordination.admin({ kind: "update-tier", update }, COMMIT_MS);
  }

  async #sweep({ topics, tombstones }: TierTable): Promise<void> {
    this.#isSweeping = true;
    for (const [prefix] of tombstones.entries())
      if (this.#mayDelete) await this.#sweepTombstone(prefix).catch(storeError);
    for (const { prefix, rows } of topics.values())
      for (const [partition, { manifest }] of rows.entries()) {
        const remote = new RemoteLog(this.bucket, prefix, Number(partition));
        if (manifest !== null && this.#mayDelete && this.#swept.get(remote.path)?.manifest !== manifest)
          await this.#sweepPartition(remote, manifest).catch(storeError);
      }
    this.#isSweeping = false;
  }

  async #sweepPartition(remote: RemoteLog, id: string): Promise<void> {
    const manifest = await remote.read(id, "manifest");
    const count = await this.#remove(findGarbage(remote, manifest, this.#swept.get(remote.path)?.below ?? 0));
    if (count !== null) this.#swept.set(remote.path, { manifest: id, below: sweptBelow(manifest) });
  }

  async #sweepTombstone(prefix: string): Promise<void> {
    if (this.parts.coordination.image.tiers.tombstones.get(prefix) === undefined) return;
    const count = await this.#remove(this.#keysOf(prefix));
    const sweeps = count === 0 ? (this.#emptySweeps.get(prefix) ?? 0) + 1 : 0;
    this.#emptySweeps.set(prefix, sweeps);
    if (sweeps < TOMBSTONE_SWEEPS) return;
    this.#emptySweeps.delete(prefix);
    await this.#commit({ op: "forget", prefix });
  }

  async *#keysOf(prefix: string): AsyncGenerator<string> {
    for await (const { key } of this.bucket.list(`${prefix}/`)) if (parseKey(key) !== null) yield key;
  }

  /** @returns the number of removed objects, or null if deletion was suspended meanwhile */
  async #remove(keys: AsyncIterable<string>): Promise<number | null> {
    const batch: string[] = [];
    let count = 0;
    const flush = async () => {
      // A restore may have begun since this round's claim.
      if (batch.length > 0 && (await this.findForeignClaims()).length > 0) return false;
      if (!this.#mayDelete) return false;
      count += (await Promise.all(batch.splice(0).map((key) => this.bucket.remove(key)))).length;
      return true;
    };
    for await (const key of keys) if (batch.push(key) === CONCURRENT_REMOVALS && !(await flush())) return null;
    return (await flush()) ? count : null;
  }
}
