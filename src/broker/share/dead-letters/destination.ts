/**
 * Resolves and validates a group's dead-letter topic. Brokers write with their own permissions, so a user who may alter
 * a group's settings must not be able to target an arbitrary topic. As in Kafka, the topic must have the cluster's
 * prefix and must opt in. Settings can change, so this is checked before each write.
 */
import type { NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import { shareGroupSettings } from "../../../controller/metadata/effective-group-settings.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { topicNameFault } from "../../../controller/metadata/topic-name.js";
import { topicSettingText } from "../../../controller/metadata/topic-settings.js";
import type { SharePartitionKey } from "../persister.js";
import type { SettingsReader } from "../../../controller/metadata/broker-settings.js";

export const OPT_IN = "errors.deadletterqueue.group.enable";
const PREFIX = "errors.deadletterqueue.topic.name.prefix";
const AUTO_CREATE = "errors.deadletterqueue.auto.create.topics.enable";

export interface LetterSettings extends SettingsReader<"number" | "flag" | "text"> {
  readonly defaults: Parameters<typeof topicSettingText>[3];
}

export interface LetterPartition {
  readonly topic: string;
  /** Dead letters are produced by topic id, because a recreated topic with the same name may not have opted in. */
  readonly topicId: Uuid;
  readonly partition: number;
  readonly leader: NodeId;
}

export type Destination =
  | { readonly kind: "none" }
  | { readonly kind: "blocked"; readonly why: string }
  | { readonly kind: "create"; readonly topic: string }
  | ({ readonly kind: "write"; readonly copies: boolean; readonly maxBytes: number } & LetterPartition);

export function destinationOf(image: MetadataImage, settings: LetterSettings, key: SharePartitionKey): Destination {
  const { deadLetterTopic: name, deadLetterCopiesRecord: copies } = shareGroupSettings(image, key.groupId, settings);
  if (name === null) return { kind: "none" };
  if (topicNameFault(name) !== null || name.startsWith("__"))
    return blocked(`${name} cannot be used as a dead-letter topic`);
  const prefix = settings.text(PREFIX) ?? "";
  if (!name.startsWith(prefix)) return blocked(`the name of topic ${name} does not begin with ${prefix} (${PREFIX})`);
  const topic = image.topic(name);
  if (topic === null)
    return settings.flag(AUTO_CREATE)
      ? { kind: "create", topic: name }
      : blocked(`topic ${name} does not exist: create it with ${OPT_IN}=true`);
  if (!takesLetters(image, settings, name)) return blocked(`topic ${name} requires ${OPT_IN}=true`);
  const partition = key.partition % topic.partitionCount;
  const leader = topic.partition(partition)?.leader ?? null;
  if (leader === null) return blocked(`${name}-${partition} has no leader`);
  const maxBytes = Number(topicSettingText(image, name, "max.message.bytes", settings.defaults));
  return { kind: "write", topic: name, topicId: topic.id, partition, leader, copies, maxBytes };
}

export function takesLetters(image: MetadataImage, settings: Pick<LetterSettings, "defaults">, topic: string): boolean {
  return topicSettingText(image, topic, OPT_IN, settings.defaults) === "true";
}

function blocked(why: string): Destination {
  return { kind: "blocked", why };
}
