/** Kafka's dynamic settings, users, quotas and ACLs in ZooKeeper. */
import type { Acl } from "../../../protocol/security/acl/acl.js";
import { OPERATION_CODES, RESOURCE_CODES } from "../../../protocol/security/acl/operation-and-resource-codes.js";
import type { NamedEntity } from "../../../protocol/security/quotas/alter-validation.js";
import { isScram, readCredential } from "../../../protocol/security/scram.js";
import { ConfigEntriesBuilder } from "../config-entries-builder.js";
import { SECRET_LOGINS } from "../plan/compared-settings.js";
import type { ConfigEntry } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import { JsonNode, unreadable } from "./json-node.js";
import { childrenOf, type Znode } from "./tree.js";

export const ACL_TREES = { literal: "/kafka-acl", prefixed: "/kafka-acl-extended/prefixed" } as const;
export const CONFIG_PATHS = ["topics", "brokers", "users", "clients", "ips"].map((name) => `/config/${name}`);

const DEFAULT = "<default>";
/** The format of a dynamic password that was encrypted with `password.encoder.secret`. */
const ENCRYPTED = /(^|,)encryptedPassword:/;

interface Reading {
  readonly root: Znode;
  readonly builder: ConfigEntriesBuilder;
  readonly notes: string[];
}

/** @param topics the migrated topics; settings of other topics are leftovers @throws TakeoverRejected */
export function readKafkaConfigs(
  root: Znode,
  topics: ReadonlySet<string>,
): { readonly kept: readonly ConfigEntry[]; readonly notes: readonly string[] } {
  const reading: Reading = { root, builder: new ConfigEntriesBuilder(), notes: [] };
  for (const { name, values } of configsIn(root, "/config/topics"))
    if (topics.has(name)) for (const [key, value] of values) reading.builder.setting("topic", name, key, value);
  readBrokers(reading);
  readEntities(reading, "/config/users", "user", []);
  readEntities(reading, "/config/clients", "client-id", []);
  readEntities(reading, "/config/ips", "ip", []);
  readAcls(reading, "literal");
  readAcls(reading, "prefixed");
  const { kept, notes } = reading.builder.build();
  return { kept, notes: [...reading.notes, ...notes] };
}

function configsIn(root: Znode, parentPath: string) {
  return childrenOf(root, parentPath).map(([name, node]) => {
    const path = `${parentPath}/${name}`;
    return { name, path, values: Object.entries(JsonNode.of(path, node).object("config").texts()) };
  });
}

function readBrokers({ root, builder, notes }: Reading): void {
  for (const { name, values } of configsIn(root, "/config/brokers")) {
    for (const [key, value] of values) {
      if (!ENCRYPTED.test(value) || SECRET_LOGINS.test(key))
        builder.setting("broker", name === DEFAULT ? "" : name, key, value);
      else
        notes.push(
          `${WARNING.notCarriedOver}: ${key} of ${name === DEFAULT ? "all brokers" : `broker ${name}`} (encrypted in ZooKeeper: add it to the broker's configuration file)`,
        );
    }
  }
}

/** A user's znode holds both credentials and quotas. The user's per-client quotas are in child znodes. */
function readEntities(reading: Reading, parentPath: string, entityType: string, above: NamedEntity): void {
  const { root, builder, notes } = reading;
  for (const { name, path, values } of configsIn(root, parentPath)) {
    const entityName = name === DEFAULT ? null : decodeName(path, name);
    const entity = [...above, { entityType, entityName }];
    for (const [key, value] of values) {
      if (!isScram(key)) {
        builder.quota(entity, key, value.trim() === "" ? NaN : Number(value));
        continue;
      }
      const credential = readCredential(value);
      if (credential !== null && entityType === "user") builder.credential(entityName ?? "", key, credential);
      else notes.push(`${WARNING.notCarriedOver}: ${key} in ${path} (no valid credential)`);
    }
    if (entityType === "user") readEntities(reading, `${path}/clients`, "client-id", entity);
  }
}

/** Decodes like Java's URLDecoder. */
function decodeName(path: string, name: string): string {
  try {
    return decodeURIComponent(name.replaceAll("+", " "));
  } catch {
    return unreadable(path, "name");
  }
}

/** An unreadable ACL rejects the takeover, because dropping it might admit a client that it denied. */
function readAcls({ root, builder, notes }: Reading, pattern: Acl["pattern"]): void {
  for (const [typeName] of childrenOf(root, ACL_TREES[pattern])) {
    const parentPath = `${ACL_TREES[pattern]}/${typeName}`;
    for (const [name, node] of childrenOf(root, parentPath)) {
      const path = `${parentPath}/${name}`;
      const type = named(RESOURCE_CODES, typeName) ?? unreadable(path, "resource type");
      for (const entry of JsonNode.of(path, node).objects("acls")) {
        builder.acl({
          type,
          pattern,
          name,
          permission: named({ allow: 0, deny: 0 }, entry.text("permissionType")) ?? unreadable(path, "permission"),
          operation: named(OPERATION_CODES, entry.text("operation")) ?? unreadable(path, "operation"),
          host: entry.text("host"),
          principal: entry.text("principal"),
        });
      }
      if (node.children.size > 0)
        notes.push(
          `${WARNING.notCarriedOver}: the ACLs below ${path} (at startup, Kafka does not load ACLs whose resource name contains a slash)`,
        );
    }
  }
}

/** Kafka writes names such as `DescribeConfigs`, and reads them case-insensitively. */
function named<Name extends string>(table: Readonly<Record<Name, unknown>>, text: string): Name | undefined {
  const letters = (name: string) => name.toLowerCase().replace(/[^a-z]/g, "");
  return (Object.keys(table) as Name[]).find((name) => letters(name) === letters(text));
}
