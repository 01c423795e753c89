/**
 * Parses topic, group and broker settings in a cluster file. Only the syntax is checked here. The cluster validates
 * ranges, and names that this build does not know.
 */
import { nearestOf } from "../../platform/base/similar-names.js";
import { BROKER_SETTINGS, brokerSetting } from "../../controller/metadata/broker-settings.js";
import { GROUP_SETTINGS, groupSetting } from "../../controller/metadata/group-settings.js";
import { listOf, readValue, type ValueRule } from "../../controller/metadata/parse-setting-value.js";
import { TOPIC_SETTINGS, topicSetting } from "../../controller/metadata/topic-settings.js";
import type { WantedSetting } from "./cluster-file.js";
import { itemsOf, textOf } from "./yaml-field-accessors.js";
import { amountOf, expectedAmount, wholeNumber } from "../../platform/format/setting-values-with-units.js";
import { type Entry, Mistake } from "./yaml.js";

export type Scope = "topic" | "group" | "broker";

/**
 * Detects sensitive settings that have no definition, such as per-listener settings. They are rejected because a plan
 * would print their values.
 */
const SECRET = /(password|secret|jaas\.config|keystore\.key)$/i;

export const ruleOf = (scope: Scope, name: string): ValueRule | null =>
  scope === "topic" ? topicSetting(name) : scope === "group" ? groupSetting(name) : brokerSetting(name);

/** @throws Mistake */
export function readSetting(scope: Scope, entry: Entry): WantedSetting {
  const { line, key } = entry;
  if (/[:=]/.test(key)) throw new Mistake(line, `expected a colon and a space after ${key.replace(/[:=].*/s, "")}`);
  const name = scope === "broker" ? changeableName(key) : key;
  const rule = ruleOf(scope, name);
  if (rule === null) rejectMisspelled(scope, entry);
  if (rule === null ? SECRET.test(name) : rule.type === "password")
    throw new Mistake(
      line,
      `${name} is a sensitive setting, whose value the cluster does not return: set it in each node's configuration`,
    );
  const isList = entry.value.kind === "list";
  const text = (isList ? itemsOf(entry.value) : [entry.value]).map((value) => textOf({ ...entry, value })).join(",");
  if (text.trim().toLowerCase() === "default") return { line, name, value: null };
  // `log.retention.hours: 72` means 72 hours, even though it is stored as `log.retention.ms`.
  const count = name === key ? null : wholeNumber(text);
  const withUnit = count === null || count.startsWith("-") ? text : `${count} ${key.split(".").at(-1)}`;
  return { line, name, value: rule === null ? text : valueOf({ line, key, name }, rule, withUnit) };
}

/**
 * Maps a static setting such as `log.retention.hours` to its dynamic synonym, `log.retention.ms`, which overrides it.
 */
export function changeableName(name: string): string {
  const synonyms = TOPIC_SETTINGS.map((one) => one.synonyms).find((all) =>
    all.some((one) => one.name === name && one.unitMs !== undefined),
  );
  return synonyms?.[0]?.name ?? name;
}

function rejectMisspelled(scope: Scope, { line, key }: Entry): void {
  const counterpart =
    scope === "topic"
      ? TOPIC_SETTINGS.find(({ synonyms }) => synonyms.some(({ name }) => name === key || name === `log.${key}`))
      : scope === "group"
        ? GROUP_SETTINGS.find(({ name, broker }) => key === broker || `share.${key}` === name)
        : topicSetting(key)?.synonyms[0];
  const known = { topic: TOPIC_SETTINGS, group: GROUP_SETTINGS, broker: BROKER_SETTINGS }[scope].map(
    ({ name }) => name,
  );
  const near = counterpart?.name ?? nearestOf(key.replace(/[_-]/g, "."), known);
  if (near !== null) throw new Mistake(line, `unknown ${scope} setting ${key}; did you mean ${near}?`);
}

function valueOf(where: { line: number; key: string; name: string }, rule: ValueRule, given: string): string {
  const { line, key, name } = where;
  const { type, oneOf } = rule;
  const spelled = (word: string) => oneOf?.find((one) => one.toLowerCase() === word.trim().toLowerCase()) ?? word;
  let text: string | null = type === "list" ? listOf(given).map(spelled).join(",") : spelled(given);
  if (type === "short" || type === "int" || type === "long") text = amountOf(name, given);
  if (type === "boolean") text = /^(yes|on)$/i.test(given) ? "true" : /^(no|off)$/i.test(given) ? "false" : given;
  if (text === null) throw new Mistake(line, `${key}: ${given} must be ${expectedAmount(name)}`);
  const reading = readValue({ type, ...(oneOf && { oneOf }) }, text);
  if (!reading.ok) throw new Mistake(line, `${key}: ${given} ${reading.wrong}`);
  return reading.text;
}

/** Compares normalized values, because Kafka reports 0.50 as 0.5, and lists in the order in which they were set. */
export function isSameValue(scope: Scope, name: string, a: string, b: string): boolean {
  const rule = ruleOf(scope, name);
  const compared = (text: string) => {
    if (rule?.type === "double") return Number(text);
    if (name.endsWith("cleanup.policy")) return [...listOf(text)].sort().join();
    const reading = readValue({ type: rule?.type ?? "string" }, text);
    return reading.ok ? reading.text : text;
  };
  return a === b || compared(a) === compared(b);
}
