/**
 * The holds by which a restored cluster keeps its sources from deleting the objects that it has inherited. It writes
 * them next to its own claims, because it may only be able to read the sources' objects, and every cleaner looks for
 * them there. A hold expires unless it is renewed, so that an abandoned rehearsal does not keep objects forever.
 */
import type { TierRow, TierTable } from "../../controller/metadata/tier-table.js";
import { toHex } from "../../platform/base/bytes.js";
import type { Bucket } from "./bucket.js";
import { encodeDocument, type Hold } from "./object-formats.js";

/** Long enough for an outage of the restored cluster, and for any difference between the clusters' wall clocks. */
export const HOLD_MS = 7 * 24 * 3_600_000;

/** The last held generation, by `<prefix>/<partition>/`. */
export type HeldGenerations = ReadonlyMap<string, number>;

/** What the row still needs of its sources. */
export const holdsOf = (partition: number | string, { inherited = [], start }: TierRow): readonly Hold[] =>
  inherited.flatMap(({ prefix, generation, end }) =>
    start < end ? { path: `${prefix}/${partition}/`, generation } : [],
  );

/** @param directory this cluster's directory of claims. @throws ObjectStoreError */
export async function writeHolds(bucket: Bucket, directory: string, holds: readonly Hold[]): Promise<void> {
  if (holds.length === 0) return;
  const { clock, random } = bucket.world;
  const key = `${directory}hold-${Math.round(clock.wallMs())}-${toHex(random.bytes(8))}`;
  await bucket.put(key, encodeDocument(key, holds));
}

/** Claimed sources need no hold, because this cluster's claims suspend their deletion. @throws ObjectStoreError */
export async function renewHolds(bucket: Bucket, directory: string, tiers: TierTable, delayMs: number): Promise<void> {
  const holds = [...tiers.topics.values()]
    .filter(({ sources }) => sources?.isClaimed === false)
    .flatMap(({ rows }) => [...rows.entries()].flatMap(([partition, row]) => holdsOf(partition, row)));
  const listed = await listHolds(bucket, directory);
  await writeHolds(bucket, directory, holds);
  // The newest stays, for a listing that misses its replacement. A recent one may be of a restore that `tiers` lacks.
  for (const { key, ageMs } of holds.length === 0 ? listed : listed.slice(0, -1))
    if (Math.abs(ageMs) > delayMs) await bucket.remove(key);
}

/**
 * @param owned the directories of claims of this cluster, and of the sources that it has claimed
 * @throws ObjectStoreError, even for a missing hold, which a later one has replaced
 */
export async function findHeld(bucket: Bucket, owned: ReadonlySet<string>, delayMs: number): Promise<HeldGenerations> {
  const held = new Map<string, number>();
  for await (const directory of claimDirectories(bucket))
    for (const { key, ageMs } of owned.has(directory) ? [] : await listHolds(bucket, directory)) {
      if (ageMs > HOLD_MS + delayMs) continue;
      // The checksum covers the key, and thus the kind.
      for (const { path, generation } of (await bucket.document(key)) as readonly Hold[])
        held.set(path, Math.max(generation, held.get(path) ?? 0));
    }
  return held;
}

/** Oldest first. */
async function listHolds(bucket: Bucket, directory: string) {
  const holds: { readonly key: string; readonly ageMs: number }[] = [];
  for await (const { key } of bucket.list(directory)) {
    const writtenMs = /^hold-(\d+)-[\da-f]{16}$/.exec(key.slice(directory.length))?.[1];
    if (writtenMs !== undefined) holds.push({ key, ageMs: bucket.world.clock.wallMs() - Number(writtenMs) });
  }
  return holds;
}

/** Takes one request for each cluster in the bucket, regardless of its objects. */
async function* claimDirectories(bucket: Bucket, after?: string): AsyncGenerator<string> {
  for await (const { key } of bucket.list("", after)) {
    const top = key.slice(0, key.indexOf("/") + 1);
    if (top === "" || (after !== undefined && after.startsWith(top))) continue;
    if (/^[\w-]+\/$/.test(top)) yield `${top}claims/`;
    return yield* claimDirectories(bucket, `${top}~`);
  }
}
