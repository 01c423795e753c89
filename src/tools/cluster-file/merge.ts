/** Merges several documents. Documents may supplement each other, but a value that is given twice must be identical. */
import { groupBy } from "../../platform/base/group-by.js";
import { foldedTopicName } from "../../controller/metadata/topic-name.js";
import { aclKey } from "./parse-acl-entries.js";
import {
  type ClusterFile,
  entityText,
  type Problem,
  type WantedQuota,
  type WantedSetting,
  type WantedTopic,
  type WantedUser,
} from "./cluster-file.js";
import { fileIndexOf, lineInFile, locationText } from "./source-locations.js";
import type { SchemaEntry } from "./schemas/desired-schemas.js";
import { isSameValue, type Scope } from "./parse-settings.js";
import { amountText } from "../../platform/format/setting-values-with-units.js";

type Some<T> = readonly [T, ...T[]];

interface Statement<Value> {
  readonly line: number;
  readonly value: Value;
}

interface Comparison<Value> {
  readonly isSame?: (a: Value, b: Value) => boolean;
  /** Formats a value for the error message. Null omits the value. */
  readonly text?: ((value: Value) => string) | null;
}

/** Returns the first declared value, and records a problem for each later declaration that conflicts with it. */
export type Agree = <Value>(
  subject: string,
  statements: readonly Statement<Value>[],
  how?: Comparison<Value>,
) => Statement<Value> | undefined;

export function agreement(files: readonly string[], problems: Problem[]): Agree {
  return (subject, [first, ...others], { isSame = Object.is, text = String } = {}) => {
    if (first === undefined) return undefined;
    const there = locationText(files, first.line);
    for (const { line, value } of others.filter(({ value }) => !isSame(first.value, value))) {
      const difference =
        text === null ? `is different in ${there}` : `is ${text(value)} here, but ${text(first.value)} in ${there}`;
      problems.push({ line, message: `${subject} ${difference}: use the same value in both, or remove one` });
    }
    return first;
  };
}

export function mergeDocuments(documents: readonly ClusterFile[], agree: Agree): ClusterFile {
  const all = <Section extends keyof ClusterFile>(section: Section) =>
    documents.flatMap((one): readonly NonNullable<ClusterFile[Section]>[number][] => one[section] ?? []);
  const schemas = joined(
    all("schemas"),
    ({ subject }) => subject,
    (same) => mergeSchema(same, agree),
  );
  return {
    topics: joined(all("topics"), nameOf, (same) => mergeTopic(same, agree)),
    groups: joined(all("groups"), nameOf, (same) => ({
      ...same[0],
      config: mergeSettings("group", `group ${same[0].name}`, same.flatMap(configOf), agree),
    })),
    users: joined(all("users"), nameOf, (same) => mergeUser(same, agree)),
    acls: [...new Map(all("acls").map((one) => [aclKey(one.acl), one])).values()],
    quotas: joined(
      all("quotas"),
      ({ entity }) => entityText(entity),
      (same) => mergeQuota(same, agree),
    ),
    settings: mergeSettings("broker", "settings", all("settings"), agree),
    ...(schemas.length > 0 && { schemas }),
    unmanagedTopics: all("unmanagedTopics"),
    ...(all("emptySections").length > 0 && { emptySections: all("emptySections") }),
  };
}

const nameOf = ({ name }: { readonly name: string }) => name;
const configOf = ({ config }: { readonly config: readonly WantedSetting[] }) => config;

function joined<T>(all: readonly T[], keyOf: (one: T) => string, merge: (same: Some<T>) => T): readonly T[] {
  return [...groupBy(all, keyOf).values()].flatMap(([first, ...others]) =>
    first === undefined ? [] : [others.length === 0 ? first : merge([first, ...others])],
  );
}

/** Returns the non-null values with their line numbers. */
function stated<T extends { readonly line: number }, Value>(all: readonly T[], valueOf: (one: T) => Value | null) {
  return all.flatMap((one): Statement<Value>[] => {
    const value = valueOf(one);
    return value === null ? [] : [{ line: one.line, value }];
  });
}

function mergeTopic(same: Some<WantedTopic>, agree: Agree): WantedTopic {
  const subject = `topic ${same[0].name}`;
  const count = (key: "partitions" | "replicas") => {
    const counts = stated(same, (one) => one[key]);
    return agree(`${subject}: ${key}`, counts)?.value ?? null;
  };
  return {
    ...same[0],
    partitions: count("partitions"),
    replicas: count("replicas"),
    config: mergeSettings("topic", subject, same.flatMap(configOf), agree),
  };
}

function mergeSettings(scope: Scope, subject: string, all: readonly WantedSetting[], agree: Agree) {
  return joined(all, nameOf, (same) => {
    const [{ name }] = same;
    agree(`${subject}: ${name}`, same, {
      isSame: (a, b) => (a === null || b === null ? a === b : isSameValue(scope, name, a, b)),
      text: (value) => amountText(name, value ?? "default"),
    });
    return same[0];
  });
}

function mergeUser(same: Some<WantedUser>, agree: Agree): WantedUser {
  const subject = `user ${same[0].name}`;
  const passwords = stated(same, (one) => one.password);
  const password = agree(`${subject}: the password or its source`, passwords, {
    isSame: (a, b) => a.from === b.from && a.text === b.text,
    text: null,
  });
  const allHashes = stated(same, (one) => one.hashes ?? null);
  const hashes = agree(`${subject}: passwordHashes`, allHashes, {
    isSame: (a, b) => JSON.stringify(a) === JSON.stringify(b),
    text: null,
  });
  const lists = stated(same, (one) => one.mechanisms);
  const mechanisms = agree(`${subject}: mechanisms`, lists, {
    isSame: (a, b) => a.length === b.length && a.every((one) => b.includes(one)),
  });
  const secrets = stated(same, (one) => one.secret ?? null);
  const secret = agree(`${subject}: the Secret`, secrets, {
    isSame: (a, b) => a.name === b.name && a.key === b.key,
    text: ({ name, key }) => `${name}/${key}`,
  });
  return {
    line: (password ?? hashes ?? same[0]).line,
    name: same[0].name,
    password: password?.value ?? null,
    mechanisms: mechanisms?.value ?? null,
    ...(hashes && { hashes: hashes.value }),
    ...(secret && { secret: secret.value }),
  };
}

function mergeSchema(same: Some<SchemaEntry>, agree: Agree): SchemaEntry {
  const subject = `subject ${same[0].subject}`;
  const level = agree(
    `${subject}: compatibility`,
    stated(same, (entry) => entry.level),
  );
  const written = ({ source, type, references }: SchemaEntry) => JSON.stringify([source, type, references]);
  const withSchema = agree(
    `${subject}: the schema`,
    stated(same, (entry) => entry.source && entry),
    {
      isSame: (a, b) => written(a) === written(b),
      text: null,
    },
  );
  return { ...(withSchema?.value ?? same[0]), level: level?.value ?? null };
}

function mergeQuota(same: Some<WantedQuota>, agree: Agree): WantedQuota {
  const rates = same.flatMap(({ line, values }) => [...values].map(([name, value]) => ({ line, name, value })));
  const values = joined(rates, nameOf, (alike) => {
    const [{ name }] = alike;
    const text = (rate: number | null) => amountText(name, String(rate ?? "default"));
    agree(`quota of ${entityText(same[0].entity)}: ${name}`, alike, { text });
    return alike[0];
  });
  return { ...same[0], values: new Map(values.map(({ name, value }) => [name, value])) };
}

/**
 * Finds topic names that differ only in `.` and `_`. A cluster would detect the collision only after creating the first
 * topic.
 */
export function collisions(topics: readonly WantedTopic[], files: readonly string[]): readonly Problem[] {
  const firstDeclarations = new Map<string, WantedTopic>();
  return topics.flatMap((topic) => {
    const { line, name } = topic;
    const first = firstDeclarations.get(foldedTopicName(name)) ?? topic;
    firstDeclarations.set(foldedTopicName(name), first);
    if (first.name === name) return [];
    const isSameFile = fileIndexOf(first.line) === fileIndexOf(line);
    const there = isSameFile ? `line ${lineInFile(first.line)}` : locationText(files, first.line);
    const message = `topic ${name} collides with ${first.name} in ${there}: names must differ in more than . and _`;
    return [{ line, message }];
  });
}
