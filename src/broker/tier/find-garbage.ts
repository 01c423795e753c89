/** Finds the objects of a partition that no manifest can ever reference again. */
import { generationOf, type Manifest } from "./object-formats.js";
import type { RemoteLog } from "./remote-log.js";

/**
 * Yields the keys of expired segments, replaced manifests and uncommitted uploads.
 * @param manifest with the committed row in place of its own, so that segments expire without a new manifest
 * @param sweptBelow an earlier sweep has left only segments and pages below this generation. Segments expire in
 *   order, so the listing skips from the first live one to this generation.
 * @param first earlier generations are not listed
 */
export async function* findGarbage(
  remote: RemoteLog,
  manifest: Manifest,
  sweptBelow: number,
  first = 0,
): AsyncGenerator<string> {
  let firstLive = Infinity;
  for (const from of [first, sweptBelow]) {
    let skips = false;
    for await (const { id, kind, key } of remote.objects(from)) {
      const generation = generationOf(id);
      // An upload of the next generation may still be committed.
      if (generation > manifest.row.generation) return;
      if ((skips = generation > firstLive && generation < sweptBelow)) break;
      if (!(await isReferenced(remote, manifest, id))) yield key;
      // A page stays until a new manifest omits it, even if all its segments have expired.
      else if (kind === "index") firstLive = Math.min(firstLive, generation);
    }
    if (!skips) return;
  }
}

/** The `sweptBelow` for the next sweep. A manifest without pages has few objects, which are always listed. */
export function sweptBelow({ pages, state, row }: Manifest): number {
  return pages.length === 0 ? 0 : state === null ? row.generation : generationOf(state);
}

export async function isReferenced(remote: RemoteLog, manifest: Manifest, id: string): Promise<boolean> {
  const { row, state, pages } = manifest;
  if (id === row.manifest || id === state) return true;
  // A page has all remaining segments up to its own generation.
  const generation = generationOf(id);
  const page = pages.find((one) => generationOf(one.id) >= generation);
  if (page?.id === id) return true;
  if (page !== undefined && page.next <= row.start) return false;
  const segments = page === undefined ? manifest.segments : await remote.read(page.id, "page");
  return segments.some((segment) => segment.id === id && segment.next > row.start);
}
