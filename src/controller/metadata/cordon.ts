/**
 * A cordoned broker keeps its replicas, but gets no new partitions except by manual assignment (KIP-1066). This is
 * useful before draining a broker, or until a new broker should be used. A broker counts as cordoned only if all of its
 * online directories are.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import { isSamePath } from "../../platform/base/same-path.js";
import type { MetadataImage } from "./image-interfaces.js";
import { listOf } from "./parse-setting-value.js";

export const CORDONED = "cordoned.log.dirs";

/** The dynamic setting overrides the static configuration, even if it is empty. */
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

/**
 * Whether the list covers all directories, based on its length. This is exact for a validated list, and an estimate for
 * a broker that has registered no paths.
 */
export function coversAll(cordoned: readonly string[], directories: number): boolean {
  return cordoned.includes("*") || new Set(cordoned).size >= directories;
}
