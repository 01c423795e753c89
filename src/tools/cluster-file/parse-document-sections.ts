/** Parses the sections of one cluster file document. */
import { isInternalTopic, topicNameFault } from "../../controller/metadata/topic-name.js";
import { CLIENT_QUOTAS, CONNECTION_RATE, readOwner } from "../../protocol/security/quotas/alter-validation.js";
import { NAME_MAX_LENGTH } from "../../protocol/security/sasl/server-mechanism-interface.js";
import { isAcceptableCredential, SCRAM_MECHANISMS } from "../../protocol/security/scram.js";
import { readAcls } from "./parse-acl-entries.js";
import {
  ACCESS_SECTIONS,
  type ClusterFile,
  DEFAULT_ENTITY,
  ENTITY_TYPES,
  entityText,
  type PasswordHash,
  type WantedGroup,
  type WantedQuota,
  type WantedTopic,
  type WantedUser,
} from "./cluster-file.js";
import {
  bare,
  type Collect,
  entriesOf,
  fieldsOf,
  itemsOf,
  namedEntries,
  textOf,
  textsOf,
} from "./yaml-field-accessors.js";
import { lineInFile } from "./source-locations.js";
import { readSchemaEntry, SCHEMA_EXAMPLE } from "./schemas/parse-schemas-section.js";
import { readSetting, type Scope } from "./parse-settings.js";
import { amountOf, expectedAmount, wholeNumber } from "../../platform/format/setting-values-with-units.js";
import { type Entry, Mistake, type Tree } from "./yaml.js";

export const SECTIONS = ["topics", "groups", "users", "acls", "quotas", "schemas", "settings"] as const;
const QUOTAS = [...CLIENT_QUOTAS, CONNECTION_RATE] as const;
const GROUP_EXAMPLE = "{config: {share.auto.offset.reset: earliest}}";
const PARTITIONS_MAX = 1_000_000;
const REPLICAS_MAX = 32_767;

/** Entries with errors are omitted from the result. @throws Mistake */
export function readSections(document: Tree, collect: Collect): ClusterFile {
  const sections = sectionsOf(document);
  const within =
    (subject: string): Collect =>
    (more, read) =>
      collect(`${subject}${more}`, read);
  const section = <Item>(name: (typeof SECTIONS)[number], split: (tree: Tree) => readonly Item[]) =>
    collect(`${name}: `, () => split(sections[name]?.value ?? { kind: "empty", line: 1 }));
  const unique = <T extends { readonly line: number }>(all: readonly T[], nameOf: (one: T) => string) => {
    collect("", () => rejectDuplicates(all, nameOf));
    return [...new Map(all.map((one) => [nameOf(one), one])).values()];
  };
  const topics = section("topics", (tree) => namedEntries(tree, "orders: {partitions: 12}")).flatMap((entry) =>
    collect(`topic ${entry.key}: `, () => [readTopic(entry, within(`topic ${entry.key}: `))]),
  );
  const groups = section("groups", (tree) => namedEntries(tree, `mailers: ${GROUP_EXAMPLE}`)).flatMap((entry) =>
    collect(`group ${entry.key}: `, () => [readGroup(entry, within(`group ${entry.key}: `))]),
  );
  const users = section("users", (tree) => namedEntries(tree, "shop: {passwordFrom: {file: PATH}}")).flatMap((entry) =>
    collect(`user ${entry.key}: `, () => [readUser(entry)]),
  );
  const acls = section("acls", itemsOf).flatMap((tree, i) => collect(`ACL ${i + 1}: `, () => readAcls(tree)));
  const quotas = section("quotas", itemsOf).flatMap((tree, i) => collect(`quota ${i + 1}: `, () => [readQuota(tree)]));
  const schemas = section("schemas", (tree) => namedEntries(tree, `orders-value: ${SCHEMA_EXAMPLE}`)).flatMap((entry) =>
    collect(`subject ${entry.key}: `, () => [readSchemaEntry(entry)]),
  );
  const settings = section("settings", (tree) => entriesOf(tree, "log.retention.ms: 3d")).flatMap((entry) =>
    collect("settings: ", () => [readSetting("broker", entry)]),
  );
  const empty = ACCESS_SECTIONS.filter((name) => sections[name] && { users, acls, quotas }[name].length === 0);
  return {
    ...(empty.length > 0 && { emptySections: empty }),
    topics: unique(topics, ({ name }) => `topic ${name}`),
    groups: unique(groups, ({ name }) => `group ${name}`),
    users: unique(users, ({ name }) => `user ${name}`),
    acls,
    quotas: unique(quotas, ({ entity }) => `the quota of ${entityText(entity)}`),
    settings: unique(settings, ({ name }) => name),
    ...(schemas.length > 0 && { schemas: unique(schemas, ({ subject }) => `subject ${subject}`) }),
  };
}

/** Ignores keys that begin with `x-`, which hold YAML anchors as in Docker Compose files. */
function sectionsOf(tree: Tree) {
  const entries = entriesOf(tree, "topics: {orders: {partitions: 12}}").filter(({ key }) => !key.startsWith("x-"));
  return fieldsOf(entries, SECTIONS);
}

function rejectDuplicates<T extends { readonly line: number }>(all: readonly T[], nameOf: (one: T) => string): [] {
  const lines = new Map<string, number>();
  for (const one of all) {
    const name = nameOf(one);
    const earlier = lines.get(name);
    if (earlier !== undefined) throw new Mistake(one.line, `${name} is already defined on line ${lineInFile(earlier)}`);
    lines.set(name, one.line);
  }
  return [];
}

function readTopic({ line, key: name, value }: Entry, collect: Collect): WantedTopic {
  const fields = fieldsOf(entriesOf(value, "{partitions: 12, replicas: 3}"), ["partitions", "replicas", "config"], {
    replicationfactor: "replicas",
    numpartitions: "partitions",
    configs: "config",
  });
  return topicOf(line, name, fields, collect);
}

/** @throws Mistake */
export function topicOf(
  line: number,
  name: string,
  { partitions, replicas, config }: { readonly [name in "partitions" | "replicas" | "config"]?: Entry },
  collect: Collect,
): WantedTopic {
  const fault = topicNameFault(name);
  if (fault !== null) throw new Mistake(line, fault);
  if (isInternalTopic(name))
    throw new Mistake(line, "this is an internal topic: configure it through the broker settings");
  const count = (entry: Entry | undefined, max: number) =>
    collect("", () => (entry ? [countOf(entry, max)] : []))[0] ?? null;
  return {
    line,
    name,
    partitions: count(partitions, PARTITIONS_MAX),
    replicas: count(replicas, REPLICAS_MAX),
    config: settingsOf("topic", config ? entriesOf(config.value, "{retention.ms: 7d}") : [], collect),
  };
}

function readGroup({ line, key: name, value }: Entry, collect: Collect): WantedGroup {
  if (name === "") throw new Mistake(line, "the name is empty");
  const { config } = fieldsOf(entriesOf(value, GROUP_EXAMPLE), ["config"], { configs: "config" });
  const entries = config ? entriesOf(config.value, "{share.auto.offset.reset: earliest}") : [];
  return { line, name, config: settingsOf("group", entries, collect) };
}

const settingsOf = (scope: Scope, entries: readonly Entry[], collect: Collect) =>
  entries.flatMap((entry) => collect("", () => [readSetting(scope, entry)]));

function countOf(entry: Entry, max: number): number {
  const count = Number(wholeNumber(textOf(entry)));
  if (count >= 1 && count <= max) return count;
  throw new Mistake(entry.line, `${entry.key}: ${textOf(entry)} must be a whole number from 1 to ${max}`);
}

export function checkUserName(line: number, name: string): void {
  if (name === "") throw new Mistake(line, "the name is empty");
  if (name.length > NAME_MAX_LENGTH) throw new Mistake(line, `a name may have at most ${NAME_MAX_LENGTH} characters`);
  if (name.startsWith("User:")) throw new Mistake(line, "specify the name without the User: prefix");
}

function readUser({ line, key: name, value }: Entry): WantedUser {
  checkUserName(line, name);
  const { password, passwordFrom, passwordHashes, mechanisms } = fieldsOf(
    entriesOf(value, "{passwordFrom: {file: PATH}}"),
    ["password", "passwordFrom", "passwordHashes", "mechanisms"],
    { mechanism: "mechanisms" },
  );
  if (password && passwordFrom) throw new Mistake(line, "specify either password or passwordFrom");
  if (passwordHashes && (password ?? passwordFrom))
    throw new Mistake(line, "specify either a password or passwordHashes");
  return {
    line,
    name,
    password: password ? literalPassword(password) : passwordFrom ? passwordSource(passwordFrom) : null,
    mechanisms: mechanisms ? [...new Set(textsOf(mechanisms).map((word) => mechanismOf(mechanisms, word)))] : null,
    ...(passwordHashes && { hashes: readHashes(name, passwordHashes) }),
  };
}

/** Error messages must not include keys or values, because YAML parses the parts of an unquoted hash as keys. */
function readHashes(user: string, { line, value }: Entry): readonly PasswordHash[] {
  const entries = value.kind === "map" ? value.entries : [];
  const hashes = SCRAM_MECHANISMS.flatMap((mechanism) => {
    const hash = entries.find(({ key }) => bare(key) === bare(mechanism))?.value;
    const isValid = hash?.kind === "text" && isAcceptableCredential(mechanism, hash.text);
    return isValid ? [{ user, mechanism, credential: hash.text }] : [];
  });
  if (hashes.length > 0 && hashes.length === entries.length) return hashes;
  throw new Mistake(
    line,
    'passwordHashes: expected {SCRAM-SHA-512: "salt=…,iterations=…"}, as export --users-from writes it',
  );
}

export function literalPassword(entry: Entry): NonNullable<WantedUser["password"]> {
  const text = textOf(entry);
  if (/^\$\{.+\}$/.test(text))
    throw new Mistake(entry.line, "variables are not expanded: use passwordFrom: {env: NAME}");
  return { from: "text", text };
}

function passwordSource({ line, value }: Entry): WantedUser["password"] {
  const { file, env } = fieldsOf(entriesOf(value, "{file: PATH}"), ["file", "env"]);
  const given = file ?? env;
  if (given === undefined || (file && env)) throw new Mistake(line, "passwordFrom requires either file or env");
  return { from: file ? "file" : "env", text: textOf(given) };
}

function mechanismOf({ line }: Entry, word: string) {
  const found = SCRAM_MECHANISMS.find((one) => bare(one) === bare(word));
  if (found === undefined) throw new Mistake(line, `mechanisms: ${word} must be ${SCRAM_MECHANISMS.join(" or ")}`);
  return found;
}

function readQuota(tree: Tree): WantedQuota {
  const { line } = tree;
  const entries = entriesOf(tree, "{user: shop, producer_byte_rate: 10MiB}");
  const fields = fieldsOf(entries, [...ENTITY_TYPES, ...QUOTAS], { client: "client-id" });
  const named = ENTITY_TYPES.flatMap((entityType) => {
    const name = fields[entityType] && textOf(fields[entityType]);
    if (name === "*")
      throw new Mistake(line, `to set the default quota for every ${entityType}, use ${DEFAULT_ENTITY}, not *`);
    return name === undefined ? [] : [{ entityType, entityName: name === DEFAULT_ENTITY ? null : name }];
  });
  if (named.length === 0) throw new Mistake(line, "missing user, client-id or ip");
  const owner = readOwner(named);
  if (!owner.ok) throw new Mistake(line, owner.wrong);
  const { ip } = owner.value;
  const values = QUOTAS.flatMap((name) => (fields[name] ? [[name, rateOf(name, fields[name])] as const] : []));
  if (values.length === 0) throw new Mistake(line, `missing a quota: ${QUOTAS.join(", ")}`);
  if (values.some(([name]) => (name === CONNECTION_RATE) !== (ip !== undefined)))
    throw new Mistake(line, `${CONNECTION_RATE} applies only to an ip, and an ip supports no other quota`);
  const entity = Object.fromEntries(named.map(({ entityType, entityName }) => [entityType, entityName]));
  return { line, entity, values: new Map(values) };
}

export function rateOf(name: string, entry: Entry): number | null {
  const text = textOf(entry).trim();
  if (text.toLowerCase() === "default") return null;
  const isWhole = name.endsWith("_byte_rate") || name === CONNECTION_RATE;
  const rate = Number(isWhole ? amountOf(name, text) : text.replace(/\s*(%|\/s)$/, ""));
  if (rate > 0 && Number.isFinite(rate)) return rate;
  throw new Mistake(entry.line, `${name}: ${text} must be above 0, and ${isWhole ? expectedAmount(name) : "a number"}`);
}
