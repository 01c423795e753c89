/** Reads a cluster's file. A mistake ends the reading of its entry only, so that one run reports all of them. */
import { foldedTopicName, isInternalTopic, topicNameFault } from "../../controller/metadata/topic-name.js";
import { CLIENT_QUOTAS, CONNECTION_RATE, readOwner } from "../../protocol/security/quotas/alteration.js";
import { NAME_MAX_LENGTH } from "../../protocol/security/sasl/exchange.js";
import { SCRAM_MECHANISMS } from "../../protocol/security/scram.js";
import { aclKey, readAcls } from "./acls.js";
import {
  type ClusterFile,
  DEFAULT_ENTITY,
  ENTITY_TYPES,
  entityText,
  type Problem,
  type WantedGroup,
  type WantedQuota,
  type WantedTopic,
  type WantedUser,
} from "./cluster-file.js";
import { bare, entriesOf, fieldsOf, itemsOf, namedEntries, textOf, textsOf } from "./fields.js";
import { readSetting } from "./settings.js";
import { amountOf, expectedAmount, wholeNumber } from "./units.js";
import { attempt, type Entry, Mistake, parseTree, type Tree } from "./yaml.js";

const SECTIONS = ["topics", "groups", "users", "acls", "quotas", "settings"] as const;
const QUOTAS = [...CLIENT_QUOTAS, CONNECTION_RATE] as const;
const GROUP_EXAMPLE = "{config: {share.auto.offset.reset: earliest}}";
const PARTITIONS_MAX = 1_000_000;
const REPLICAS_MAX = 32_767;
const NOTHING: ClusterFile = { topics: [], groups: [], users: [], acls: [], quotas: [], settings: [] };

/** The file lacks the entries that have problems. */
export function readClusterFile(bytes: Uint8Array): { file: ClusterFile; problems: readonly Problem[] } {
  const problems: Problem[] = [];
  const collect = <T>(subject: string, read: () => readonly T[]): readonly T[] => {
    const result = attempt(read);
    if (!(result instanceof Mistake)) return result;
    problems.push({ line: result.line, message: `${subject}${result.message}` });
    return [];
  };
  const [sections] = collect("", () => [sectionsOf(parseTree(bytes))]);
  if (sections === undefined) return { file: NOTHING, problems };

  const section = <Item>(name: (typeof SECTIONS)[number], split: (tree: Tree) => readonly Item[]) =>
    collect(`${name}: `, () => split(sections[name]?.value ?? { kind: "empty", line: 1 }));
  const unique = <T extends { readonly line: number }>(all: readonly T[], nameOf: (one: T) => string) => {
    collect("", () => refuseTwice(all, nameOf));
    return all;
  };
  const topics = section("topics", (tree) => namedEntries(tree, "orders: {partitions: 12}")).flatMap((entry) =>
    collect(`topic ${entry.key}: `, () => [readTopic(entry)]),
  );
  const groups = section("groups", (tree) => namedEntries(tree, `mailers: ${GROUP_EXAMPLE}`)).flatMap((entry) =>
    collect(`group ${entry.key}: `, () => [readGroup(entry)]),
  );
  const users = section("users", (tree) => namedEntries(tree, "shop: {passwordFrom: {file: PATH}}")).flatMap((entry) =>
    collect(`user ${entry.key}: `, () => [readUser(entry)]),
  );
  const acls = section("acls", itemsOf).flatMap((tree, i) => collect(`ACL ${i + 1}: `, () => readAcls(tree)));
  const quotas = section("quotas", itemsOf).flatMap((tree, i) => collect(`quota ${i + 1}: `, () => [readQuota(tree)]));
  const settings = section("settings", (tree) => entriesOf(tree, "log.retention.ms: 3d")).flatMap((entry) =>
    collect("settings: ", () => [readSetting("broker", entry)]),
  );
  const file = {
    topics: unique(topics, ({ name }) => `topic ${name}`),
    groups: unique(groups, ({ name }) => `group ${name}`),
    users: unique(users, ({ name }) => `user ${name}`),
    acls: [...new Map(acls.map((one) => [aclKey(one.acl), one])).values()],
    quotas: unique(quotas, ({ entity }) => `the quota of ${entityText(entity)}`),
    settings: unique(settings, ({ name }) => name),
  };
  return { file, problems: [...problems, ...collisions(file.topics)] };
}

/** Names that begin with `x-` hold anchors, as in compose files. */
function sectionsOf(tree: Tree) {
  if (tree.kind === "empty") throw new Mistake(1, `the file is empty; expected any of ${SECTIONS.join(", ")}`);
  const entries = entriesOf(tree, "topics: {orders: {partitions: 12}}").filter(({ key }) => !key.startsWith("x-"));
  return fieldsOf(entries, SECTIONS);
}

function refuseTwice<T extends { readonly line: number }>(all: readonly T[], nameOf: (one: T) => string): [] {
  const lines = new Map<string, number>();
  for (const one of all) {
    const name = nameOf(one);
    if (lines.has(name)) throw new Mistake(one.line, `${name} is in line ${lines.get(name)} already`);
    lines.set(name, one.line);
  }
  return [];
}

/** A cluster takes the first of them, and refuses the others only once that one exists. */
function collisions(topics: readonly WantedTopic[]): readonly Problem[] {
  const firsts = new Map<string, WantedTopic>();
  return topics.flatMap((topic) => {
    const { line, name } = topic;
    const first = firsts.get(foldedTopicName(name)) ?? topic;
    firsts.set(foldedTopicName(name), first);
    const message = `topic ${name} collides with ${first.name} in line ${first.line}: names must differ in more than . and _`;
    return first.name === name ? [] : [{ line, message }];
  });
}

function readTopic({ line, key: name, value }: Entry): WantedTopic {
  const fault = topicNameFault(name);
  if (fault !== null) throw new Mistake(line, fault);
  if (isInternalTopic(name)) throw new Mistake(line, "it is internal: the brokers' settings describe it");
  const { partitions, replicas, config } = fieldsOf(
    entriesOf(value, "{partitions: 12, replicas: 3}"),
    ["partitions", "replicas", "config"],
    { replicationfactor: "replicas", numpartitions: "partitions", configs: "config" },
  );
  return {
    line,
    name,
    partitions: partitions ? countOf(partitions, PARTITIONS_MAX) : null,
    replicas: replicas ? countOf(replicas, REPLICAS_MAX) : null,
    config: config ? entriesOf(config.value, "{retention.ms: 7d}").map((one) => readSetting("topic", one)) : [],
  };
}

function readGroup({ line, key: name, value }: Entry): WantedGroup {
  if (name === "") throw new Mistake(line, "the name is empty");
  const { config } = fieldsOf(entriesOf(value, GROUP_EXAMPLE), ["config"], { configs: "config" });
  const entries = config ? entriesOf(config.value, "{share.auto.offset.reset: earliest}") : [];
  return { line, name, config: entries.map((one) => readSetting("group", one)) };
}

function countOf(entry: Entry, most: number): number {
  const count = Number(wholeNumber(textOf(entry)));
  if (count >= 1 && count <= most) return count;
  throw new Mistake(entry.line, `${entry.key}: ${textOf(entry)} must be a whole number from 1 to ${most}`);
}

function readUser({ line, key: name, value }: Entry): WantedUser {
  if (name === "") throw new Mistake(line, "the name is empty");
  if (name.length > NAME_MAX_LENGTH) throw new Mistake(line, `a name has at most ${NAME_MAX_LENGTH} characters`);
  if (name.startsWith("User:")) throw new Mistake(line, "write the name without User:");
  const { password, passwordFrom, mechanisms } = fieldsOf(
    entriesOf(value, "{passwordFrom: {file: PATH}}"),
    ["password", "passwordFrom", "mechanisms"],
    { mechanism: "mechanisms" },
  );
  if (password && passwordFrom) throw new Mistake(line, "give either password or passwordFrom");
  return {
    line,
    name,
    password: password ? literalPassword(password) : passwordFrom ? passwordSource(passwordFrom) : null,
    mechanisms: mechanisms ? [...new Set(textsOf(mechanisms).map((word) => mechanismOf(mechanisms, word)))] : null,
  };
}

function literalPassword(entry: Entry): WantedUser["password"] {
  const text = textOf(entry);
  if (/^\$\{.+\}$/.test(text))
    throw new Mistake(entry.line, "variables are not replaced: use passwordFrom: {env: NAME}");
  return { from: "text", text };
}

function passwordSource({ line, value }: Entry): WantedUser["password"] {
  const { file, env } = fieldsOf(entriesOf(value, "{file: PATH}"), ["file", "env"]);
  const given = file ?? env;
  if (given === undefined || (file && env)) throw new Mistake(line, "passwordFrom takes either file or env");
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
    if (name === "*") throw new Mistake(line, `for each ${entityType} without a quota write ${DEFAULT_ENTITY}, not *`);
    return name === undefined ? [] : [{ entityType, entityName: name === DEFAULT_ENTITY ? null : name }];
  });
  if (named.length === 0) throw new Mistake(line, "missing user, client-id or ip");
  const owner = readOwner(named);
  if (!owner.ok) throw new Mistake(line, owner.wrong);
  const { ip } = owner.value;
  const values = QUOTAS.flatMap((name) => (fields[name] ? [[name, rateOf(name, fields[name])] as const] : []));
  if (values.length === 0) throw new Mistake(line, `missing a quota: ${QUOTAS.join(", ")}`);
  if (values.some(([name]) => (name === CONNECTION_RATE) !== (ip !== undefined)))
    throw new Mistake(line, `${CONNECTION_RATE} is the only quota of an ip, and of nothing else`);
  const entity = Object.fromEntries(named.map(({ entityType, entityName }) => [entityType, entityName]));
  return { line, entity, values: new Map(values) };
}

function rateOf(name: string, entry: Entry): number | null {
  const text = textOf(entry).trim();
  if (text.toLowerCase() === "default") return null;
  const isWhole = name.endsWith("_byte_rate") || name === CONNECTION_RATE;
  const rate = Number(isWhole ? amountOf(name, text) : text.replace(/\s*(%|\/s)$/, ""));
  if (rate > 0 && Number.isFinite(rate)) return rate;
  throw new Mistake(entry.line, `${name}: ${text} must be above 0, and ${isWhole ? expectedAmount(name) : "a number"}`);
}
