/**
 * Reads the `group.consumer.*` settings. Broker settings are read once, except for the assignment interval, which is
 * dynamic.
 */
import { groupNumber, type GroupNumberName } from "../../../controller/metadata/group-settings.js";
import type { GroupSettings } from "../server-assigned/group-driver-interface.js";
import { ASSIGNORS } from "./compute-target-assignment.js";
import type { ConsumerGroupRules } from "./event-context.js";

export function rulesFrom(settings: GroupSettings): ConsumerGroupRules {
  const policy = (settings.text("group.consumer.migration.policy") ?? "bidirectional").toLowerCase();
  return {
    sessionTimeoutMs: settings.number("group.consumer.session.timeout.ms"),
    heartbeatIntervalMs: settings.number("group.consumer.heartbeat.interval.ms"),
    membersMax: settings.number("group.consumer.max.size"),
    assignors: assignorsOf(settings.text("group.consumer.assignors") ?? ""),
    get assignmentIntervalMs() {
      return settings.number("group.consumer.assignment.interval.ms");
    },
    patternRefreshMs: settings.number("group.consumer.regex.refresh.interval.ms"),
    mayUpgrade: policy === "bidirectional" || policy === "upgrade",
    mayDowngrade: policy === "bidirectional" || policy === "downgrade",
  };
}

/** Settings of the group override those of the broker. */
export function rulesOfGroup(
  rules: ConsumerGroupRules,
  own: ReadonlyMap<string, string>,
  settings: GroupSettings,
): ConsumerGroupRules {
  if (own.size === 0) return rules;
  const number = (name: GroupNumberName) => groupNumber(own, name, (limit) => settings.number(limit));
  return {
    ...rules,
    sessionTimeoutMs: number("consumer.session.timeout.ms") ?? rules.sessionTimeoutMs,
    heartbeatIntervalMs: number("consumer.heartbeat.interval.ms") ?? rules.heartbeatIntervalMs,
    assignmentIntervalMs: number("consumer.assignment.interval.ms") ?? rules.assignmentIntervalMs,
  };
}

/**
 * Kafka also accepts class names. The two built-in classes map to their short names, and custom classes are ignored.
 */
function assignorsOf(list: string): readonly string[] {
  const named = list
    .split(",")
    .map((name) => /(?:^|\.)(\w+?)(?:Assignor)?$/.exec(name.trim())?.[1]?.toLowerCase() ?? "");
  const known = [...new Set(named)].filter((name) => Object.hasOwn(ASSIGNORS, name));
  return known.length > 0 ? known : ["uniform"];
}
