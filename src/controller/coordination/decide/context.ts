/** What a decision may look at besides the image. */
import type { NodeId, Uuid } from "../../../platform/base/ids.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import type { MetadataRecord } from "../../metadata/records.js";
import type { BrokerDefaults } from "../../metadata/setting-layers.js";
import type { Disk } from "../../../platform/world/disk.js";
import type { Random } from "../../../platform/world/random.js";

export interface DecideContext {
  /** The controller's own file and environment, under the cluster-wide dynamic settings. */
  readonly defaults: BrokerDefaults;
  /** A broker setting in force without dynamic ones. */
  setting(name: string): string | null;
  /** A draw from 0 to below `end`. */
  below(end: number): number;
  uuid(): Uuid;
  /** The disks take topics whose names differ in letter case alone for one. The controller's own speaks for all. */
  readonly ignoresCase?: boolean;
  /** The controllers, where they are nodes of their own kind: they apply the metadata too. */
  controllers(): readonly ControllerBuild[];
}

/** What a controller says of its build. */
export interface ControllerBuild {
  readonly id: NodeId;
  /** The newest feature level that it reads; left out where it has not said so. */
  readonly reads?: number;
}

/** A controller's own file and environment, by Kafka's names. */
export interface OwnSettings {
  has(name: string): boolean;
  text(name: string): string | null;
}

export function decideContext(
  settings: OwnSettings,
  { random, disk }: { readonly random: Random; readonly disk?: Pick<Disk, "ignoresCase"> },
  controllers: DecideContext["controllers"] = () => [],
): DecideContext {
  return {
    defaults: { brokerId: null, given: (name) => (settings.has(name) ? settings.text(name) : null) },
    setting: (name) => settings.text(name),
    below: (end) => random.below(end),
    uuid: () => random.uuid(),
    ignoresCase: disk?.ignoresCase === true,
    controllers,
  };
}

/** Records to commit, none for a refusal or a read; and what to answer once they, and all that was decided before, are committed. */
export interface Decision<Reply> {
  readonly records: readonly MetadataRecord[];
  readonly reply: Reply;
}

export function isAlive(image: ClusterImage, id: NodeId): boolean {
  const broker = image.broker(id);
  return broker !== null && !broker.fenced && !broker.stopping;
}

/** A broker setting as the whole cluster has it: the dynamic default, then the controller's own file. */
export function clusterSetting(image: ClusterImage, name: string, context: DecideContext): string | null {
  return image.config("broker", "").get(name) ?? context.setting(name);
}
