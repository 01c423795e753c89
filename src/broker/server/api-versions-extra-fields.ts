/** The additional contents of an ApiVersions response: this broker's state, and the cluster's features. */
import { DescribeTierRequest } from "../../protocol/wire/internal/describe-tier.js";
import { DISK_UNRESPONSIVE } from "../../platform/base/stable-error-message-phrases.js";
import { durationText } from "../../platform/format/durations.js";
import { named } from "../../platform/format/lists.js";
import { SHARE_GROUPS_LEVEL } from "../../controller/metadata/records.js";
import { CLUSTER } from "./authorizer.js";
import { memoryPressure } from "./describe-memory-pressure.js";
import type { RequestContext } from "./request-context.js";
import type { BrokerServices } from "./api-handler-dependencies.js";

/** A disk is reported as unresponsive after this time, which a healthy disk never needs. */
const SILENT_DISK_MS = 3_000;

/**
 * This broker's own state, for `kontiki status` and other Kontiki commands. It is available even before the broker has
 * joined the cluster.
 *
 * Problems may name addresses and paths, so they are only sent to clients that may describe the cluster.
 */
export function brokerStateOf(
  { admission, authorizer, coordination, nodeId, replicas, reporting, settings, tier, world }: BrokerServices,
  { connection }: Pick<RequestContext, "connection">,
) {
  const { silentMs } = world.disk;
  const troubles = [
    ...(coordination.awaits === null ? [] : [coordination.awaits]),
    ...(silentMs < SILENT_DISK_MS ? [] : [`${DISK_UNRESPONSIVE} for ${Math.round(silentMs / 1_000)} s`]),
    ...peerTroubles(replicas),
  ];
  const mayDescribe =
    connection.gate?.isOpen !== false && authorizer.allows(connection, "describe", "cluster", CLUSTER);
  return {
    nodeId,
    isServing: admission.isOpen,
    controllerId: coordination.controller ?? -1,
    confirmation: confirmationOf(coordination),
    troubles: mayDescribe ? troubles : admission.isOpen ? [] : ["see the broker's log for the reason"],
    registry: isRegistryOn(settings) ? "on" : "off",
    hasReplicationReport: replicas.progress.hasReport,
    hasQueueDefaults: true,
    hasBucket: tier.bucket.store !== null,
    hasTierReport: tier.isUsed,
    tierReportVersion: DescribeTierRequest.versions[1],
    hasSlowDisk: mayDescribe && replicas.directories.online.some((one) => replicas.diskSpeeds.slow(one) !== null),
    memory: mayDescribe ? memoryPressure(world) : [],
    certificates: mayDescribe ? (reporting.certificates?.() ?? []) : [],
  };
}

/** Whether the broker's metadata is current. A ZooKeeper lease does not prove it, so the client asks other brokers. */
function confirmationOf({ undisputed, awaits, quorum, leased }: BrokerServices["coordination"]): string {
  if (undisputed) return awaits === null ? "confirmed" : "";
  return quorum === null && leased ? "" : "unconfirmed";
}

function peerTroubles({ directories, diskSpeeds, unreachableFrom }: BrokerServices["replicas"]): readonly string[] {
  const troubles = directories.online.flatMap((directory) => {
    const slow = diskSpeeds.slow(directory);
    if (slow === null) return [];
    const times = `${durationText(Math.round(slow.syncMs))}, compared with ${durationText(Math.ceil(slow.peerMs))}`;
    const state = slow.windows === 0 ? "is slow" : "was slow, and is being observed before its replicas return";
    return `the disk of ${directory.path} ${state} (fsyncs took ${times} on other brokers): postpone restarts of other brokers, or writes will wait for this disk`;
  });
  if (unreachableFrom.length === 0) return troubles;
  const others = named(
    "broker",
    unreachableFrom.toSorted((a, b) => a - b),
  );
  return [
    ...troubles,
    `${others} cannot connect to its inter-broker listener: check its advertised address, its certificate and firewalls`,
  ];
}

/** Whether clients may call the schema registry at this broker. */
export function isRegistryOn(settings: BrokerServices["settings"]): boolean {
  return (settings.text("kontiki.schemas.listener") ?? "") !== "";
}

// Kafka's feature versions (KIP-584) are derived from Kontiki's feature level, and cannot be changed. Tools infer the
// Kafka release from `metadata.version`, and clients select protocols by the other features. Unlisted features are off.

interface Feature {
  readonly name: string;
  /** The versions that this build supports. */
  readonly min: number;
  readonly max: number;
  /** The Kontiki feature level at which `max` is finalized. Below it, the feature is off. */
  readonly since: number;
}

const FEATURES: readonly Feature[] = [
  { name: "eligible.leader.replicas.version", min: 1, max: 1, since: 1 }, // KIP-966
  { name: "group.version", min: 0, max: 1, since: 2 }, // groups of the consumer protocol (KIP-848)
  { name: "kraft.version", min: 1, max: 1, since: 1 }, // dynamic voters (KIP-853)
  { name: "metadata.version", min: 30, max: 30, since: 1 }, // 4.3-IV0
  // Version 1 has share groups (KIP-932), and 2 dead letters (KIP-1191).
  { name: "share.version", min: 0, max: 2, since: SHARE_GROUPS_LEVEL },
  { name: "streams.version", min: 0, max: 1, since: SHARE_GROUPS_LEVEL }, // KIP-1071
  { name: "transaction.version", min: 0, max: 2, since: 2 }, // an epoch for each transaction (KIP-890)
];

/** @param version the ApiVersions version; below 4, clients do not accept a minimum of 0 (KAFKA-17011) */
export function supportedFeatures(version: number) {
  return FEATURES.filter((feature) => feature.min > 0 || version >= 4).map(({ name, min, max }) => ({
    name,
    minVersion: min,
    maxVersion: max,
  }));
}

/** The finalized features at this feature level of the cluster. */
export function finalizedFeatures(featureLevel: number) {
  return FEATURES.filter((feature) => featureLevel >= feature.since).map(({ name, max }) => ({
    name,
    minVersionLevel: max,
    maxVersionLevel: max,
  }));
}
