/**
 * The claims in the bucket, by which two clusters that use the same objects notice each other. A claim is committed
 * before it is written, so a listed claim that later metadata lacks is another cluster's.
 */
import { clusterKeyOf, ownedPrefixes, type TierTable } from "../../controller/metadata/tier-table.js";
import { toHex } from "../../platform/base/bytes.js";
import type { ReplicaManagerParts } from "../replication/replica-manager-dependencies.js";
import { type Bucket, storeError } from "./bucket.js";
import type { RoundOutcome } from "./cleaner-state.js";
import { findHeld, type HeldGenerations, renewHolds } from "./restore-holds.js";
import { unlessLost } from "./restore/search-bucket.js";

const COMMIT_MS = 5_000;
/** The claim of no cluster, which is foreign to all. */
const SUSPENSION = "0".repeat(16);

export const claimPath = (prefix: string) => `${prefix.slice(0, prefix.indexOf("/"))}/claims/`;
const claimOf = (key: string) => key.slice(key.lastIndexOf("/") + 1);

/** The directories of claims: this cluster's, and those of the clusters whose objects it has taken over. */
function claimPaths({ topics, tombstones }: TierTable): ReadonlySet<string> {
  const prefixes = [
    ...[...topics.values()].flatMap(ownedPrefixes),
    ...Array.from(tombstones.entries(), ([key]) => key),
  ];
  return new Set(prefixes.map(claimPath));
}

/** Every call may throw ObjectStoreError. */
export class BucketClaims {
  constructor(
    readonly bucket: Bucket,
    readonly coordination: ReplicaManagerParts["coordination"],
    readonly delayMs: () => number,
  ) {}

  /** The keys of other clusters' claims, by default on this cluster's objects. */
  async findForeign(paths?: Iterable<string>): Promise<readonly string[]> {
    return this.#foreign(await this.#list(paths));
  }

  async removeForeign(): Promise<readonly string[]> {
    const foreign = await this.findForeign();
    for (const key of foreign) await this.bucket.remove(key);
    return foreign;
  }

  /** Suspends deletion on whichever broker is the cleaner. */
  suspend(prefix: string): Promise<void> {
    return this.bucket.put(claimPath(prefix) + SUSPENSION, new TextEncoder().encode("kontiki tier restore"));
  }

  /** Replaces this cluster's claims with a new one. */
  async renew(isActive: () => boolean): Promise<RoundOutcome> {
    const listed = await this.#list();
    const claim = toHex(this.bucket.world.random.bytes(8));
    const update = { op: "claim", claim, present: listed.map(claimOf) } as const;
    await this.coordination.admin({ kind: "update-tier", update }, COMMIT_MS);
    const { claims } = this.coordination.image.tiers;
    if (!claims.includes(claim) || !isActive()) return { is: "failed" };
    const foreign = this.#foreign(listed);
    const own = listed.filter((key) => !foreign.includes(key));
    const newest = claims.findLast((one) => own.some((key) => claimOf(key) === one));
    const replace = async () => {
      // The newest listed claim is removed last, so the bucket always has one. Without the permission, none accumulate.
      for (const key of own) if (claimOf(key) !== newest) await this.bucket.remove(key);
      const writeError = await this.#write(claim);
      for (const key of own) if (claimOf(key) === newest && writeError === null) await this.bucket.remove(key);
      return writeError;
    };
    if (foreign.length === 0) return { is: "uncontested", writeError: await replace() };
    await replace().catch(storeError);
    return { is: "contested", claims: foreign };
  }

  renewHolds(): Promise<void> {
    return renewHolds(this.bucket, this.#ownPath, this.coordination.image.tiers, this.delayMs());
  }

  /** What other clusters have restored, and still need. */
  findHeld(): Promise<HeldGenerations> {
    const owned = new Set([this.#ownPath, ...claimPaths(this.coordination.image.tiers)]);
    return findHeld(this.bucket, owned, this.delayMs());
  }

  get #ownPath(): string {
    return claimPath(`${clusterKeyOf(this.coordination.image.clusterId)}/`);
  }

  /** The longest deletion delay that the claims state. Those of 0.5.0 state none. Null if one has been removed. */
  async statedDelayMs(keys: readonly string[]): Promise<number | null> {
    const decode = (bytes: Uint8Array) => Number(/^delay\.ms=(\d+)$/m.exec(new TextDecoder().decode(bytes))?.[1] ?? 0);
    let longestMs = 0;
    for (const key of keys) {
      const delayMs = await unlessLost(this.bucket.get(key, decode));
      if (delayMs === null) return null;
      longestMs = Math.max(longestMs, delayMs);
    }
    return longestMs;
  }

  /** Writes the latest claim again. @returns why the bucket rejects it, or null */
  async findWriteError(): Promise<string | null> {
    const claim = this.coordination.image.tiers.claims.at(-1);
    return claim === undefined ? null : await this.#write(claim);
  }

  async #write(claim: string): Promise<string | null> {
    const { tiers, clusterId } = this.coordination.image;
    const body = `${clusterId}\ndelay.ms=${Math.round(this.delayMs())}\n`;
    for (const path of claimPaths(tiers)) {
      const error = await this.bucket.put(path + claim, new TextEncoder().encode(body)).catch(storeError);
      if (error !== undefined) return error.message;
    }
    return null;
  }

  async #list(paths: Iterable<string> = claimPaths(this.coordination.image.tiers)): Promise<readonly string[]> {
    const keys: string[] = [];
    for (const path of paths)
      for await (const { key } of this.bucket.list(path))
        if (/^[\da-f]{16}$/.test(key.slice(path.length))) keys.push(key);
    return keys;
  }

  #foreign(keys: readonly string[]): readonly string[] {
    const { claims } = this.coordination.image.tiers;
    return keys.filter((key) => !claims.includes(claimOf(key)));
  }
}
