/**
 * A broker that is cordoned keeps what it has and gets no new partitions, unless a request names it (KIP-1066): set it before a broker is emptied, or until a
 * new one is to be used. That takes all of its directories: the controller does not know their paths, and counts them.
 */
import type { NodeId } from "../../platform/base/ids.js";
import type { MetadataImage } from "./image.js";
import { listOf } from "./setting-value.js";

export const CORDONED = "cordoned.log.dirs";

/** The dynamic setting counts before the node's own file, also where it is empty. */
export function isCordoned(image: Pick<MetadataImage, "config" | "broker">, id: NodeId): boolean {
  const set = image.config("broker", String(id)).get(CORDONED);
  const broker = image.broker(id);
  return set === undefined ? broker?.cordoned === true : coversAll(listOf(set), broker?.directories.length ?? 1);
}

export function coversAll(cordoned: readonly string[], directories: number): boolean {
  return cordoned.includes("*") || new Set(cordoned).size >= directories;
}
