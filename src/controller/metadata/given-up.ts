/**
 * A partition that was given up gives out no offset again that its lost log may have had. The first new offset is kept among the settings of its topic, under a name that no
 * API shows or accepts, so that it is committed together with the new leader.
 */
import type { MetadataImage } from "./image.js";

export const firstNewOffsetName = (partition: number): string => `kontiki.first.new.offset.${partition}`;

/** 0 for a partition that was never given up. */
export function firstNewOffset(image: Pick<MetadataImage, "config">, topic: string, partition: number): number {
  const settings = image.config("topic", topic);
  return settings.size === 0 ? 0 : Number(settings.get(firstNewOffsetName(partition)) ?? 0);
}
