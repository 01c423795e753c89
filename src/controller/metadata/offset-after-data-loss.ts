/**
 * After `kontiki topics give-up` accepts data loss, a partition must not reuse any offset of its lost log. The first
 * new offset is stored as a hidden topic setting, so that it is committed together with the new leader.
 */
import type { MetadataImage } from "./image-interfaces.js";

export const firstNewOffsetName = (partition: number): string => `kontiki.first.new.offset.${partition}`;

/** Returns 0 if data loss was never accepted for the partition. */
export function firstNewOffset(image: Pick<MetadataImage, "config">, topic: string, partition: number): number {
  const settings = image.config("topic", topic);
  return settings.size === 0 ? 0 : Number(settings.get(firstNewOffsetName(partition)) ?? 0);
}
