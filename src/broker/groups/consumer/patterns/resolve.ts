/**
 * Resolves the regular expressions of a group against all topics, a few milliseconds at a time, so that other requests
 * are served meanwhile.
 */
import type { MetadataImage } from "../../../../controller/metadata/image-interfaces.js";
import type { World } from "../../../../platform/world/world.js";
import type { ResolvedPattern } from "../group.js";
import { Matcher } from "./matcher.js";
import { PatternError } from "./parse.js";

/**
 * @param may whether the member that sent the heartbeat may describe a topic
 * @returns the matching topics by pattern, with no entry for an invalid pattern
 */
export async function resolvePatterns(
  patterns: Iterable<string>,
  image: Pick<MetadataImage, "topics">,
  may: (topic: string) => boolean,
  { clock, slices }: Pick<World, "clock" | "slices">,
): Promise<ReadonlyMap<string, ResolvedPattern>> {
  const atMs = clock.wallMs();
  const found = new Map<string, { readonly topics: Set<string>; readonly atMs: number }>();
  const slice = slices.task("subscription patterns");
  for (const pattern of patterns) {
    const matcher = tryOut(pattern);
    if (matcher instanceof PatternError) continue;
    const topics = new Set<string>();
    for (const { name } of image.topics()) {
      if (matcher.matches(name) && may(name)) topics.add(name);
      if (slice.isOver()) await slice.next();
    }
    found.set(pattern, { topics, atMs });
  }
  return found;
}

/** Returns the error message for an invalid pattern. */
export function whyInvalid(pattern: string): string {
  const read = tryOut(pattern);
  return read instanceof PatternError ? `Invalid regular expression: ${read.message}.` : "";
}

function tryOut(pattern: string): Matcher | PatternError {
  try {
    return new Matcher(pattern);
  } catch (error) {
    if (error instanceof PatternError) return error;
    throw error;
  }
}
