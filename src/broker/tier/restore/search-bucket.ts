/** Finds topics and their best manifests without the metadata. Every call may throw ObjectStoreError. */
import type { ClusterImage } from "../../../controller/metadata/image-implementation.js";
import { NAME_IN_PREFIX_MAX, topicIdAt } from "../../../controller/metadata/tier-table.js";
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import type { StoredPrefix, TierReports } from "../../../protocol/wire/internal/restore-tier-reports.js";
import { type Bucket, storeError } from "../bucket.js";
import { generationOf, type Manifest, parseKey, type SegmentEntry, type Span } from "../object-formats.js";
import type { RemoteLog } from "../remote-log.js";

/** One page of the bucket's listing. */
const LISTED_MAX = 1_000;
/** Manifests accumulate while deletion is suspended. Only those of the highest generations are compared. */
const MANIFESTS_MAX = 1_024;
const CONCURRENT_READS = 16;
/** How many incomplete manifests are verified in search of a complete one. */
const ATTEMPTS_MAX = 8;
const PROBLEMS_MAX = 10;

/** Returns the topic name in a prefix, or null if the text is not a prefix. */
export const nameInPrefix = (prefix: string): string | null =>
  /^[\w-]{1,100}\/([\w.-]{1,100})-[\w-]{22}$/.exec(prefix)?.[1] ?? null;

/** The next page skips the rest of the last partition, so the number of requests does not grow with history. */
export async function listPrefixes(bucket: Bucket, image: ClusterImage, after: string): Promise<TierReports["list"]> {
  const found = new Map<string, StoredPrefix>();
  let count = 0;
  for await (const { key } of bucket.list("", after === "" ? undefined : after)) {
    const [cluster, directory, partition] = key.split("/");
    const prefix = `${cluster}/${directory}`;
    const name = parseKey(key) === null ? null : nameInPrefix(prefix);
    if (name !== null) {
      const known = found.get(prefix) ?? describePrefix(image, prefix, name);
      found.set(prefix, { ...known, partitionCount: Math.max(known.partitionCount, Number(partition) + 1) });
    }
    if (++count === LISTED_MAX)
      return { prefixes: [...found.values()], next: name === null ? key : `${prefix}/${partition}/z` };
  }
  return { prefixes: [...found.values()], next: null };
}

function describePrefix(image: ClusterImage, prefix: string, name: string): StoredPrefix {
  const topic = image.topicById(topicIdAt(image.tiers, prefix) ?? NO_UUID);
  if (topic !== null) return { prefix, topic: topic.name, use: "used", partitionCount: topic.partitionCount };
  return {
    prefix,
    topic: name,
    isShortened: name.length === NAME_IN_PREFIX_MAX,
    use: image.tiers.tombstones.get(prefix) === true ? "deleted" : "unused",
    partitionCount: 0,
  };
}

/** Resolves to null if the object is missing or corrupt. An outage says nothing about the object, and is rethrown. */
export function unlessLost<T>(reading: Promise<T>): Promise<T | null> {
  return reading.catch((error: unknown) => {
    if (["missing", "corrupt"].includes(storeError(error).code)) return null;
    throw error;
  });
}

export interface Verified {
  readonly manifest: Manifest | null;
  readonly problems: readonly string[];
  /** The manifest's end, less the number of offsets whose objects are lost. */
  readonly intact: number;
}

/**
 * Finds the complete manifest that reaches furthest, unless an incomplete one has more intact records. Generations
 * alone do not order manifests, because a cluster that was rolled back repeats them.
 */
export async function bestManifest(remote: RemoteLog, minEnd: number): Promise<Verified> {
  const listed = await listManifests(remote);
  const candidates = listed.filter(({ end }) => end >= minEnd).sort((a, b) => b.end - a.end);
  let best: Verified = { manifest: null, problems: [`${remote.path} has no usable manifest`], intact: -1 };
  let furthest: Verified | undefined;
  for (const { id, end } of candidates.slice(0, ATTEMPTS_MAX)) {
    if (end <= best.intact) break;
    const verified = await verify(remote, await remote.read(id, "manifest"));
    furthest ??= verified;
    if (verified.intact > best.intact) best = verified;
  }
  const { generation = 0, end = 0 } = best.manifest?.row ?? {};
  const corrupt = listed.filter((one) => one.end < 0 && generationOf(one.id) > generation);
  const problems = [
    ...corrupt.map(({ id }) => `${remote.key(id, "manifest")} is corrupt`),
    ...(furthest !== undefined && furthest.manifest?.row.end !== end ? furthest.problems : []),
    ...best.problems,
  ];
  return { ...best, problems: [...new Set(problems)].slice(0, PROBLEMS_MAX) };
}

/** Highest generation first. `end` is -1 if the manifest is unreadable. */
async function listManifests(remote: RemoteLog) {
  const ids: string[] = [];
  for await (const { id, kind } of remote.objects(0))
    if (kind === "manifest" && ids.push(id) > MANIFESTS_MAX) ids.shift();
  const read = async (id: string) => ({ id, end: (await unlessLost(remote.read(id, "manifest")))?.row.end ?? -1 });
  const listed = [];
  while (ids.length > 0) listed.push(...(await Promise.all(ids.splice(0, CONCURRENT_READS).map(read))));
  return listed.reverse();
}

async function verify(remote: RemoteLog, manifest: Manifest): Promise<Verified> {
  const { row, state, pages } = manifest;
  const problems: string[] = [];
  let intact = row.end;
  const lose = ({ base, next }: Span, why: string) => {
    intact -= next - base;
    if (problems.length < PROBLEMS_MAX) problems.push(`offsets ${base} to ${next - 1}: ${why}`);
  };
  const isListed = listingCheck(remote);
  const check = async (segments: readonly SegmentEntry[]) => {
    for (const segment of segments)
      if (segment.next > row.start && !(await isListed(segment)))
        lose(segment, `an object of ${remote.path}${segment.id} is missing or truncated`);
  };
  for (const page of pages) {
    const segments = await unlessLost(remote.read(page.id, "page"));
    if (segments === null) lose(page, `${remote.key(page.id, "page")} is missing or corrupt`);
    else await check(segments);
  }
  await check(manifest.segments);
  if (state !== null && (await unlessLost(remote.read(state, "state"))) === null)
    problems.push(`the leader epochs and open transactions in ${remote.key(state, "state")} are missing or corrupt`);
  return { manifest, problems, intact };
}

/** Checks segments, in their order, against the listing. It keeps only one generation's names in memory. */
function listingCheck(remote: RemoteLog): (segment: SegmentEntry) => Promise<boolean> {
  const listing = remote.objects(0);
  const sizes = new Map<string, number>();
  let head: Awaited<ReturnType<typeof listing.next>> | undefined;
  let generation = -1;
  return async ({ id, objects, bytes }) => {
    if (generation !== generationOf(id)) sizes.clear();
    generation = generationOf(id);
    head ??= await listing.next();
    for (; head.done !== true && generationOf(head.value.id) <= generation; head = await listing.next())
      if (generationOf(head.value.id) === generation) sizes.set(head.value.key, head.value.bytes);
    let listedBytes = 0;
    for (let i = 0; i < objects; i++) listedBytes += sizes.get(remote.key(id, `${i}.log`)) ?? -Infinity;
    return sizes.has(remote.key(id, "index")) && listedBytes >= bytes;
  };
}
