/**
 * A broker that is cordoned keeps what it has and gets no new partitions, unless a request names it (KIP-1066): set it before a broker is emptied, or until a
 * new one is to be used. All of its online directories must be cordoned.
 */
import type { NodeId } from "../../platform/base/ids.js";
import { isSamePath } from "../../platform/base/same-path.js";
import type { MetadataImage } from "./image.js";
import { listOf } from "./setting-value.js";

export const CORDONED = "cordoned.log.dirs";

/** The dynamic setting counts before the node's own file, also where it is empty. */
export function isCordoned(image: Pick<MetadataImage, "config" | "broker">, id: NodeId): boolean {
  const set = image.config("broker", String(id)).get(CORDONED);
  const broker = image.broker(id);
  if (set === undefined) return broker?.cordoned === true;
  const cordoned = listOf(set);
  if (broker?.logDirs === undefined) return coversAll(cordoned, broker?.directories.length ?? 1);
  return broker.logDirs.every((path) => isDirectoryCordoned(cordoned, path));
}

/** A dynamic value can outlive a directory, so entries that match no path have no effect. */
export function isDirectoryCordoned(cordoned: readonly string[], path: string): boolean {
  return cordoned.some((one) => one === "*" || isSamePath(one, path));
}

/** Counts the entries. Exact for a validated list, and an estimate for a broker that has registered no paths. */
export function coversAll(cordoned: readonly string[], directories: number): boolean {
  return cordoned.includes("*") || new Set(cordoned).size >= directories;
}
