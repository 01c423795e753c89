/** The inputs of a controller decision, other than the metadata image. */
import type { NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { PartitionImage } from "../../metadata/image-interfaces.js";
import type { MetadataRecord } from "../../metadata/records.js";
import type { BrokerDefaults } from "../../metadata/setting-layers.js";
import type { Disk } from "../../../platform/world/disk.js";
import type { Random } from "../../../platform/world/random.js";
import type { BrokerSettingName } from "../../metadata/broker-settings.js";

export interface DecideContext {
  /** Whether a drain has failed, so that the partition's leader must stay (lifecycle/planned-changes.ts). */
  readonly isLagging?: ((partition: { readonly topicId: Uuid; readonly partition: number }) => boolean) | undefined;
  /** Whether the broker has a session with this controller, and its heartbeat is not overdue. */
  readonly isHeard?: (id: NodeId) => boolean;
  /** The controller's static configuration, which cluster-wide dynamic settings override. */
  readonly defaults: BrokerDefaults;
  /** Returns a broker setting's value, ignoring dynamic settings. */
  setting(name: BrokerSettingName): string | null;
  /** Returns a random integer in [0, `end`). */
  below(end: number): number;
  uuid(): Uuid;
  /** Whether the controller's file system is case-insensitive. The same is assumed for all brokers. */
  readonly ignoresCase?: boolean;
  /** The quorum's controllers, which must also be able to read the metadata. Empty in ZooKeeper mode. */
  controllers(): readonly ControllerBuild[];
}

/** The version information that a controller has reported. */
export interface ControllerBuild {
  readonly id: NodeId;
  /** The highest feature level that the controller supports. Absent if it has not reported one. */
  readonly reads?: number;
}

/** A controller's static configuration from its file and environment, keyed by Kafka's setting names. */
export interface OwnSettings {
  explicit(name: string): string | null;
  text(name: BrokerSettingName): string | null;
}

export function decideContext(
  settings: OwnSettings,
  { random, disk }: { readonly random: Random; readonly disk?: Pick<Disk, "ignoresCase"> },
  controllers: DecideContext["controllers"] = () => [],
): DecideContext {
  return {
    defaults: { brokerId: null, given: (name) => settings.explicit(name) },
    setting: (name) => settings.text(name),
    below: (end) => random.below(end),
    uuid: () => random.uuid(),
    ignoresCase: disk?.ignoresCase === true,
    controllers,
  };
}

/**
 * The records to commit (none for a rejection or a read), and the reply to send once these and all earlier records are
 * committed.
 */
export interface Decision<Reply> {
  readonly records: readonly MetadataRecord[];
  readonly reply: Reply;
}

export function mustKeepLeader({ topicId, index }: PartitionImage, context: DecideContext): boolean {
  return context.isLagging?.({ topicId, partition: index }) === true;
}

export function laggingMessage(partition: string, successor: NodeId | null | undefined): string {
  return `leadership of ${partition} did not move, because broker ${successor} may lack records that were acknowledged with acks=1: retry when it has caught up`;
}

export function removalMessage(partition: string, leader: NodeId | null): string {
  return `no replica of ${partition} was removed, because broker ${leader} may need it to repair corrupt records, or may lack records that were acknowledged with acks=1: start or unregister the brokers that are down, and retry`;
}

export function isAlive(image: ClusterImage, id: NodeId): boolean {
  const broker = image.broker(id);
  return broker !== null && !broker.fenced && !broker.stopping;
}

/** Returns a setting's cluster-wide dynamic value, or else the controller's static value. */
export function clusterSetting(image: ClusterImage, name: BrokerSettingName, context: DecideContext): string | null {
  return image.config("broker", "").get(name) ?? context.setting(name);
}
