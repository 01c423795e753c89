/** Formats the summary that a backup prints when it finishes. */
import { counted, thousands } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { timeText } from "../../platform/format/times.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { Job } from "./log-backup.js";
import { bytesOf, type Manifest, sum } from "./manifest.js";

export const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

export function backupResult(manifest: Manifest, { store, sent, pace }: Job, heldMs: number) {
  const { header, cluster, groups } = manifest;
  const logs = groupBy(manifest.logs, (log) => log.topic);
  const topics = header.topics.map(({ name, id }) => {
    const own = logs.get(name) ?? [];
    const partitions = own.map(({ partition, start, end }) => ({ partition, start, end }));
    return {
      topic: name,
      id,
      offsets: sum(own, ({ start, end }) => end - start),
      bytes: sum(own, bytesOf),
      partitions,
    };
  });
  const counts = {
    groups: groups.length,
    users: cluster.users && new Set(cluster.users.map(({ user }) => user)).size,
    acls: cluster.acls?.length ?? null,
    quotas: cluster.quotas?.length ?? null,
    settings: cluster.settings && Object.keys(cluster.settings).length,
  };
  const contents = [
    [topics.length, "topic"],
    [counts.groups, "group"],
    [counts.users, "user"],
    [counts.acls, "ACL"],
    [counts.quotas, "quota"],
    [counts.settings, "cluster setting"],
  ] as const;
  const rows = topics.map(({ topic, partitions, offsets, bytes }) => [
    topic,
    partitions.length,
    { figure: thousands(offsets) },
    { figure: sizeText(bytes) },
  ]);
  const lines = [
    ...(rows.length === 0 ? [] : [table(["TOPIC", "PARTITIONS", "OFFSETS", "SIZE"], rows), ""]),
    `backup ${header.id} in ${store.location}: ${contents.flatMap(([n, what]) => (n === null ? [] : counted(n, what))).join(", ")}`,
    `consistent at ${timeText(header.pointMs)}: the backup contains all records committed by then, no partial transactions, and no group offsets beyond its records`,
    `sent ${sizeText(sent.bytes)} of ${sizeText(header.bytes)} in ${seconds(pace.spentMs)}; transaction commits were paused for ${Math.ceil(heldMs)} ms`,
    ...(groups.some(({ type }) => type === "share")
      ? [
          "the backup contains the start offsets and settings of share groups, but not their delivery counts or acknowledgements beyond the start offsets",
        ]
      : []),
    ...(header.refused ?? []).map(({ text }) => `warning: ${text}`),
    ...header.warnings.map((one) => `warning: ${one}`),
  ];
  const data = {
    id: header.id,
    clusterId: header.clusterId,
    pointMs: header.pointMs,
    bytes: header.bytes,
    readBytes: pace.bytes,
    sentBytes: sent.bytes,
    durationMs: Math.round(pace.spentMs),
    heldMs: Math.ceil(heldMs),
    ...counts,
    topics,
    refused: header.refused ?? [],
    warnings: header.warnings,
  };
  return { text: lines.join("\n"), data };
}
