/** Decides which settings a copied topic gets. Pure. */

export interface SourceSetting {
  readonly name: string;
  readonly value: string | null;
  /** Whether the value is a topic override instead of a broker default. */
  readonly isOwn: boolean;
}

/** These settings determine which records are kept or accepted, so they are copied even if they are broker defaults. */
export const ABOUT_RECORDS: readonly string[] = [
  "cleanup.policy",
  "compression.type",
  "delete.retention.ms",
  "max.compaction.lag.ms",
  "max.message.bytes",
  "message.timestamp.type",
  "min.compaction.lag.ms",
  "retention.bytes",
  "retention.ms",
];
/** Settings that refer to the source's brokers, or to the retirement of its bucket. */
const OF_THE_SOURCE = /\.throttled\.replicas$|^remote\.log\./;
export const ABOUT_TIERING = /^remote\.|^local\.retention\./;
const SUBJECT_STRATEGY = /^(confluent\.(?:key|value)\.)subject\.name\.strategy$/;

/** Minimum values. Kafka before 4.0 and other implementations accept lower values, with nearly the same effect. */
export const MIN_VALUES: ReadonlyMap<string, number> = new Map([
  ["flush.messages", 1],
  ["max.compaction.lag.ms", 1],
  ["retention.ms", -1],
  ["segment.bytes", 1024 * 1024],
  ["segment.index.bytes", 4],
  ["segment.ms", 1],
]);

type Values = ReadonlyMap<string, string | null>;

export const enablesTiering = ({ name, value }: SourceSetting): boolean =>
  name === "remote.storage.enable" && value === "true";

/**
 * @param defaults all settings of a new topic in the target
 * @param canTier whether the target accepts tiered topics
 */
export function settingsFor(source: readonly SourceSetting[], defaults: Values, canTier = false) {
  const isTiered = canTier && source.some(enablesTiering);
  const wanted = new Set([...source.filter((one) => one.isOwn), ...differences(source, defaults)]);
  // Schema validation with a subject name strategy that the target does not support would reject every record.
  const otherSubjects = source
    .filter(({ name, value }) => SUBJECT_STRATEGY.test(name) && value !== null && value !== defaults.get(name))
    .flatMap(({ name }) => [name, name.replace(SUBJECT_STRATEGY, "$1schema.validation")]);
  const isKept = ({ name, value }: SourceSetting) =>
    value !== null &&
    defaults.has(name) &&
    !OF_THE_SOURCE.test(name) &&
    (isTiered || !ABOUT_TIERING.test(name)) &&
    !otherSubjects.includes(name);
  const raised = [...wanted].filter(isKept).flatMap((one) => {
    const min = MIN_VALUES.get(one.name) ?? -Infinity;
    return Number(one.value) < min ? { ...one, value: String(min), was: one.value } : [];
  });
  const kept = [...wanted]
    .filter(isKept)
    .map((one): SourceSetting => raised.find(({ name }) => name === one.name) ?? one);
  return { kept, raised, leftOut: [...wanted].filter((one) => !isKept(one)) };
}

/** The settings in `ABOUT_RECORDS` that have a different value in the target. */
export function differences(source: readonly SourceSetting[], target: Values): readonly SourceSetting[] {
  return source.filter(({ name, value }) => ABOUT_RECORDS.includes(name) && value !== target.get(name));
}

/** Retention limits, where Infinity means unlimited. */
export interface Retention {
  readonly ms: number;
  readonly bytes: number;
}

export function retentionOf(values: Values): Retention {
  const limit = (name: string) => {
    const value = Number(values.get(name) ?? -1);
    return value < 0 || values.get("cleanup.policy")?.includes("delete") !== true ? Infinity : value;
  };
  return { ms: limit("retention.ms"), bytes: limit("retention.bytes") };
}

/** The target's limits that are below the source's. */
export function shorterRetention(source: Values, target: Values): Retention {
  const [theirs, own] = [retentionOf(source), retentionOf(target)];
  return { ms: own.ms < theirs.ms ? own.ms : Infinity, bytes: own.bytes < theirs.bytes ? own.bytes : Infinity };
}
