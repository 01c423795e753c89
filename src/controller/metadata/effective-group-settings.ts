/**
 * The effective settings of a share group or streams group: the group's overrides, clamped to the broker's bounds, or
 * else the broker's values. They are cheap enough to compute for each request.
 */
import { assert } from "../../platform/base/assert.js";
import { QUEUE_DEFAULTS } from "../../protocol/wire/queue-defaults.js";
import {
  groupNumber,
  groupSetting,
  type GroupSetting,
  type GroupNumberName,
  type GroupSettingName,
} from "./group-settings.js";
import type { MetadataImage } from "./image-interfaces.js";
import { normalised } from "./parse-setting-value.js";
import type { BrokerNumberName, SettingsReader } from "./broker-settings.js";

/** The broker's effective numeric settings. */
export type BrokerNumbers = SettingsReader<"number">;

/** Where a share partition without state begins. */
export type OffsetReset =
  { readonly kind: "earliest" | "latest" } | { readonly kind: "by-duration"; readonly durationMs: number };

export interface ShareGroupSettings {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly assignmentIntervalMs: number;
  readonly offsetReset: OffsetReset;
  readonly isolationLevel: "read_committed" | "read_uncommitted";
  readonly recordLockDurationMs: number;
  readonly deliveryCountLimit: number;
  readonly partitionMaxRecordLocks: number;
  readonly mayRenew: boolean;
  /** Null if the group has no dead-letter topic. */
  readonly deadLetterTopic: string | null;
  /** Whether a dead-letter record includes the original key and value. */
  readonly deadLetterCopiesRecord: boolean;
}

export interface StreamsGroupSettings {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly assignmentIntervalMs: number;
  readonly initialRebalanceDelayMs: number;
  readonly standbyReplicas: number;
}

type Configs = Pick<MetadataImage, "config">;

/** @param isQueue whether the defaults of a queue replace Kafka's */
export function shareGroupSettings(
  image: Configs,
  groupId: string,
  broker: BrokerNumbers,
  isQueue = false,
): ShareGroupSettings {
  const own = image.config("group", groupId);
  const { number, text } = reader(isQueue ? new Map([...QUEUE_DEFAULTS, ...own]) : own, broker);
  return {
    sessionTimeoutMs: number("share.session.timeout.ms"),
    heartbeatIntervalMs: number("share.heartbeat.interval.ms"),
    assignmentIntervalMs: number("share.assignment.interval.ms"),
    offsetReset: offsetReset(text("share.auto.offset.reset")),
    isolationLevel: text("share.isolation.level") === "read_committed" ? "read_committed" : "read_uncommitted",
    recordLockDurationMs: number("share.record.lock.duration.ms"),
    deliveryCountLimit: number("share.delivery.count.limit"),
    partitionMaxRecordLocks: number("share.partition.max.record.locks"),
    mayRenew: text("share.renew.acknowledge.enable") === "true",
    deadLetterTopic: text("errors.deadletterqueue.topic.name") || null,
    deadLetterCopiesRecord: text("errors.deadletterqueue.copy.record.enable") === "true",
  };
}

export function streamsGroupSettings(image: Configs, groupId: string, broker: BrokerNumbers): StreamsGroupSettings {
  const { number } = reader(image.config("group", groupId), broker);
  return {
    sessionTimeoutMs: number("streams.session.timeout.ms"),
    heartbeatIntervalMs: number("streams.heartbeat.interval.ms"),
    assignmentIntervalMs: number("streams.assignment.interval.ms"),
    initialRebalanceDelayMs: number("streams.initial.rebalance.delay.ms"),
    standbyReplicas: number("streams.num.standby.replicas"),
  };
}

function reader(own: ReadonlyMap<string, string>, broker: BrokerNumbers) {
  const ofBroker = (name: BrokerNumberName) => broker.number(name);
  return {
    number(name: GroupNumberName): number {
      const inherited = known(name).broker;
      assert(inherited !== undefined, "every numeric group setting has a broker default");
      return groupNumber(own, name, ofBroker) ?? ofBroker(inherited);
    },
    text(name: GroupSettingName): string {
      const [setting, value] = [known(name), own.get(name)];
      return value === undefined ? (setting.default ?? "") : normalised(setting, value);
    },
  };
}

function known(name: string): GroupSetting {
  const setting = groupSetting(name);
  assert(setting !== null, "only settings of the table are read");
  return setting;
}

const UNIT_MS: { readonly [letter: string]: number } = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 };

function offsetReset(text: string): OffsetReset {
  const value = text.toLowerCase();
  if (!value.startsWith("by_duration:")) return { kind: value === "earliest" ? "earliest" : "latest" };
  let durationMs = 0;
  for (const [, count, unit = ""] of value.matchAll(/([\d.]+)([dhms])/g))
    durationMs += Number(count) * (UNIT_MS[unit] ?? 0);
  return { kind: "by-duration", durationMs: Math.round(durationMs) };
}
