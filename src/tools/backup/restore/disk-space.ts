/**
 * Checks the disk space for a restore. The restore is rejected if its records do not fit or would cause other records
 * to be deleted. If free space only gets close to the reserve, retention under disk pressure would delete the restored
 * records, so it stays disabled for the restored topics.
 */
import { UNDER_PRESSURE } from "../../cluster/fetch-broker-configs.js";
import { checkTargetDiskSpace, readDiskUsage } from "../../copy/disk-usage.js";
import type { ClusterClient } from "../../../client/cluster/cluster-client.js";
import { type Incoming, nearBytesOf } from "../../disks/copy-restore-space-check.js";
import { UserError } from "../../../client/cluster/errors.js";
import { someNames } from "../../../platform/format/lists.js";
import { sum } from "../manifest.js";
import { alterTopic, aimAt } from "./suggested-commands.js";
import type { LocatedRestoreOptions, PlannedCut } from "./types.js";
import { replacedIn } from "./conflicting-topics.js";
import type { TopicSpec } from "./topic-specs.js";

/** A partially needed file counts in proportion to its needed offsets. */
function bytesToRestore({ log, from, end }: Pick<PlannedCut, "log" | "from" | "end">): number {
  return sum(log.chunks, (chunk) => {
    const offsets = Math.max(0, Math.min(end, chunk.end) - Math.max(from, chunk.base));
    return Math.ceil((chunk.bytes * offsets) / (chunk.end - chunk.base));
  });
}

/** @returns notes. @throws UserError */
export async function requireDiskSpace(
  side: ClusterClient,
  topics: readonly TopicSpec[],
  options: LocatedRestoreOptions,
): Promise<readonly string[]> {
  if (options.sizeCheck === false) return [];
  const replaced = replacedIn(topics).map(({ name }) => name);
  const check = (isAtRisk: (topic: TopicSpec) => boolean) => {
    const incoming = topics.flatMap((topic) =>
      topic.cuts.map((cut): Incoming => {
        const { isUploaded } = topic.settings;
        const where = { topic: topic.name, partition: cut.log.partition };
        return {
          ...where,
          bytes: bytesToRestore(cut),
          replicas: topic.replicas,
          isAtRisk: isAtRisk(topic),
          isUploaded,
        };
      }),
    );
    return checkTargetDiskSpace(side, incoming, replaced, aimAt(options.locationArguments));
  };
  const result = await check(() => false);
  if (result.is === "short")
    throw new UserError(
      `nothing was restored: ${result.text}\n  the size includes aborted records: with --no-size-check the restore starts anyway, and waits if it reaches that limit`,
    );
  if (result.is === "unknown") return [result.text];
  const atRisk = topics.filter(({ settings }) => settings.isDeletedEarly);
  if (options.dryRun !== true || atRisk.length === 0) return []; // a real restore reports disk pressure at the end
  const isNear = (await check((topic) => atRisk.includes(topic))).is === "short";
  return isNear ? [pressureNote(atRisk, options)] : [];
}

/** The topics that would lose records to disk pressure as soon as their original settings are restored. */
export async function pressedTopics(side: ClusterClient, topics: readonly TopicSpec[]): Promise<readonly TopicSpec[]> {
  const atRisk = topics.filter(({ settings }) => settings.isDeletedEarly);
  if (atRisk.length === 0) return [];
  const { inventory } = await readDiskUsage(side, 0);
  const near = ("disks" in inventory ? inventory.disks : []).filter(
    (one) => one.freeBytes < nearBytesOf(one.reserveBytes),
  );
  const names = new Set(near.flatMap(({ replicas }) => Array.from(replicas.values(), ({ topic }) => topic)));
  return atRisk.filter(({ name }) => names.has(name));
}

export function pressureNote(
  topics: readonly TopicSpec[],
  { sameRetention, locationArguments }: LocatedRestoreOptions,
): string {
  const names = topics.map(({ name }) => name);
  const near = `${someNames(names)}: after the restore, free disk space is close to the disk reserve`;
  if (sameRetention === true) return `${near}, and ${UNDER_PRESSURE}=delete will delete records`;
  const command = alterTopic(locationArguments, names[0] ?? "", "--config", `${UNDER_PRESSURE}=delete`);
  return `${near}, so ${UNDER_PRESSURE} is set to keep, and producers are blocked once the disk is full; after you have freed disk space, run ${command} to revert the setting`;
}
