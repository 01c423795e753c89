/**
 * Finds the topics that could immediately lose records under a file's settings. The caller checks whether they actually
 * contain such records.
 */
import { listOf } from "../../controller/metadata/parse-setting-value.js";
import type { ClusterFile, ClusterState, TopicState, WantedSetting } from "./cluster-file.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import { amountText } from "../../platform/format/setting-values-with-units.js";

/** Topic-level names. The corresponding broker defaults have the prefix `log.`. */
export const RETENTION = ["cleanup.policy", "retention.ms", "retention.bytes"] as const;

/** Disabling this deletes the records that are only in the bucket. It has no broker default. */
export const TIERING = "remote.storage.enable";

export interface Risk {
  readonly topic: string;
  readonly line: number;
  /** The setting with its new value. */
  readonly cause: string;
  readonly loses:
    | { readonly kind: "older"; readonly ms: number }
    | { readonly kind: "beyond"; readonly bytes: number }
    | { readonly kind: "remote" }
    /** Compaction removes all but the last record of each key. */
    | { readonly kind: "superseded" }
    /** A setting is reset to a default whose value is unknown, because not all brokers report it. */
    | { readonly kind: "unknown" };
}

/** If true, the caller must read the configs of all topics, not only of those in the file. */
export function changesDefaultRetention({ settings }: ClusterFile): boolean {
  return settings.some(({ name }) => RETENTION.some((one) => name === `log.${one}`));
}

export function risksOf(file: ClusterFile, state: ClusterState): readonly Risk[] {
  const named = new Map(file.topics.map(({ name, config }) => [name, config]));
  const defaults = file.settings.filter(({ name, value }) => value !== null || state.settings.has(name));
  return [...state.topics].flatMap(([topic, { config }]) =>
    config.size === 0 ? [] : topicRisks(config, named.get(topic) ?? [], defaults).map((one) => ({ topic, ...one })),
  );
}

/**
 * Finds a setting that lets retention delete from the registry's topic. The age of its records does not matter, because
 * schemas must never expire.
 *
 * @param state null if this user may not read settings
 */
export function schemasRisk(file: ClusterFile, state: ClusterState | null): Pick<Risk, "line" | "cause"> | null {
  const own = file.topics.find(({ name }) => name === SCHEMAS_TOPIC)?.config ?? [];
  const policy = own.find(({ name }) => name === "cleanup.policy");
  const before = state?.topics.get(SCHEMAS_TOPIC)?.config.get("cleanup.policy")?.value ?? "compact";
  const deletes = (value: string | null) => value === null || listOf(value).includes("delete");
  if (policy !== undefined && deletes(policy.value) && !deletes(before))
    return { line: policy.line, cause: `${policy.name}: ${policy.value ?? "default"}` };
  const risks = state === null ? [] : risksOf(file, state);
  return risks.find(({ topic, loses }) => topic === SCHEMAS_TOPIC && loses.kind !== "superseded") ?? null;
}

function topicRisks(
  config: TopicState["config"],
  own: readonly WantedSetting[],
  defaults: readonly WantedSetting[],
): readonly Omit<Risk, "topic">[] {
  const transition = (key: (typeof RETENTION)[number]) => {
    const { value, isOwn = false } = config.get(key) ?? {};
    const ofTopic = own.find(({ name }) => name === key);
    const ofAll = defaults.find(({ name }) => name === `log.${key}`);
    const inherited = isOwn ? ofTopic && (ofAll?.value == null ? ofTopic : ofAll) : ofAll;
    const by = ofTopic?.value == null ? inherited : ofTopic;
    return { before: value ?? "", after: by === undefined ? (value ?? "") : by.value, by };
  };
  const risk = (by: WantedSetting | undefined, loses: Risk["loses"]) =>
    by === undefined
      ? []
      : [{ line: by.line, cause: `${by.name}: ${amountText(by.name, by.value ?? "default")}`, loses }];

  const disabling = own.find(({ name, value }) => name === TIERING && value?.trim().toLowerCase() !== "true");
  const remote = config.get(TIERING)?.value === "true" ? risk(disabling, { kind: "remote" }) : [];
  const policy = transition("cleanup.policy");
  if (policy.after === null) return [...remote, ...risk(policy.by, { kind: "unknown" })];
  const [before, after] = [listOf(policy.before), listOf(policy.after)];
  const limit = (key: "retention.ms" | "retention.bytes", loses: (limit: number) => Risk["loses"]) => {
    const one = transition(key);
    if (one.after === null) return risk(one.by, { kind: "unknown" });
    if (!before.includes("delete"))
      return limitOf(one.after) < Infinity ? risk(policy.by, loses(Number(one.after))) : [];
    return limitOf(one.after) < limitOf(one.before) ? risk(one.by, loses(Number(one.after))) : [];
  };
  const compaction =
    after.includes("compact") && !before.includes("compact") ? risk(policy.by, { kind: "superseded" }) : [];
  if (!after.includes("delete")) return [...remote, ...compaction];
  return [
    ...remote,
    ...compaction,
    ...limit("retention.ms", (ms) => ({ kind: "older", ms })),
    ...limit("retention.bytes", (bytes) => ({ kind: "beyond", bytes })),
  ];
}

const limitOf = (value: string): number => (value === "" || Number(value) < 0 ? Infinity : Number(value));
