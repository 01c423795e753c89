/**
 * Converts the `spec` of Strimzi's KafkaTopic and KafkaUser to cluster file entries. Unknown fields are errors, so a
 * resource is never partially applied.
 */
import { ANY, type Resource } from "../../protocol/security/acl/acl.js";
import { CLUSTER, OPERATIONS } from "../../protocol/security/acl/operation-and-resource-codes.js";
import { CLIENT_QUOTAS } from "../../protocol/security/quotas/alter-validation.js";
import { canMatchHost } from "./parse-acl-entries.js";
import { type ClusterFile, NOTHING, type SecretKey, type WantedAcl, type WantedTopic } from "./cluster-file.js";
import { bare, type Collect, fieldsIn, itemsOf, required, textOf, textsOf } from "./yaml-field-accessors.js";
import { checkUserName, rateOf, topicOf } from "./parse-document-sections.js";
import { type Entry, Mistake, type Tree } from "./yaml.js";

export interface Spec {
  /** The line of `metadata.name`. */
  readonly line: number;
  readonly name: string;
  readonly namespace: string | null;
  readonly spec: Tree;
}

const TOPIC_FIELDS = ["topicName", "partitions", "replicas", "config"] as const;
const RESOURCE_TYPES = ["topic", "group", "cluster", "transactional-id"] as const;

/**
 * `topicName` overrides the resource name, because Kubernetes names are more restricted than Kafka's.
 * @throws Mistake
 */
export function topicNameOf({ name, spec }: Spec): string {
  const { topicName } = fieldsIn(spec, TOPIC_FIELDS);
  return topicName ? textOf(topicName) : name;
}

/** @throws Mistake */
export function readKafkaTopic(resource: Spec, collect: Collect): WantedTopic {
  return topicOf(resource.line, topicNameOf(resource), fieldsIn(resource.spec, TOPIC_FIELDS), collect);
}

/** Ignores `template`, which only affects the Secret that Strimzi generates. @throws Mistake */
export function readKafkaUser(resource: Spec): ClusterFile {
  const { line, spec } = resource;
  checkUserName(line, resource.name);
  const fields = fieldsIn(spec, ["authentication", "authorization", "quotas", "template"]);
  const login = fields.authentication && loginOf(fields.authentication, resource);
  const name = login === "certificate" ? `CN=${resource.name}` : resource.name;
  const rates = fields.quotas ? fieldsIn(fields.quotas.value, CLIENT_QUOTAS) : {};
  const values = CLIENT_QUOTAS.flatMap((key) => (rates[key] ? [[key, rateOf(key, rates[key])] as const] : []));
  const acls = fields.authorization ? aclsOf(fields.authorization, `User:${name}`) : [];
  return {
    ...NOTHING,
    ...(fields.authorization && acls.length === 0 && { emptySections: ["acls"] }),
    users:
      typeof login === "object" ? [{ line, name, password: null, mechanisms: ["SCRAM-SHA-512"], secret: login }] : [],
    acls,
    quotas: values.length === 0 ? [] : [{ line, entity: { user: name }, values: new Map(values) }],
  };
}

/**
 * Unless the KafkaUser references a Secret, Strimzi generates a password and stores it in a Secret named after the
 * user.
 */
function loginOf({ line, value }: Entry, { name, namespace }: Spec): "certificate" | SecretKey {
  const { type, password } = fieldsIn(value, ["type", "password", "validityDays", "renewalDays"]);
  if (choiceOf(required(type, "type", line), ["scram-sha-512", "tls", "tls-external"]) !== "scram-sha-512") {
    if (password) throw new Mistake(password.line, "a user with TLS authentication cannot have a password");
    return "certificate";
  }
  if (!password) return { namespace, name, key: "password" };
  if (password.value.kind !== "map")
    throw new Mistake(password.line, "expected password: {valueFrom: {secretKeyRef: {name: SECRET, key: KEY}}}");
  const valueFrom = required(fieldsIn(password.value, ["valueFrom"]).valueFrom, "valueFrom", password.line);
  const reference = required(fieldsIn(valueFrom.value, ["secretKeyRef"]).secretKeyRef, "secretKeyRef", valueFrom.line);
  const fields = fieldsIn(reference.value, ["name", "key", "optional"]);
  const text = (key: "name" | "key") => textOf(required(fields[key], key, reference.line));
  return { namespace, name: text("name"), key: text("key") };
}

function aclsOf({ line, value }: Entry, principal: string): readonly WantedAcl[] {
  const { type, acls } = fieldsIn(value, ["type", "acls"]);
  choiceOf(required(type, "type", line), ["simple"]);
  return (acls ? itemsOf(acls.value) : []).flatMap((rule) => ruleOf(rule, principal));
}

function ruleOf(rule: Tree, principal: string): readonly WantedAcl[] {
  const { line } = rule;
  const fields = fieldsIn(rule, ["type", "resource", "host", "operations", "operation"]);
  if (fields.operations && fields.operation) throw new Mistake(line, "specify either operations or operation");
  const operations = required(fields.operations ?? fields.operation, "operations", line);
  const permission = fields.type ? choiceOf(fields.type, ["allow", "deny"]) : "allow";
  const host = fields.host ? textOf(fields.host) : ANY;
  if (permission === "deny" && !canMatchHost(host))
    throw new Mistake(
      line,
      "host requires one IP address: a deny rule with a host name or a range would match no client",
    );
  const resource = resourceOf(required(fields.resource, "resource", line));
  const known = OPERATIONS[resource.type] ?? [];
  return textsOf(operations).map((word) => {
    const operation = known.find((one) => bare(one) === bare(word));
    if (operation !== undefined) return { line, acl: { ...resource, operation, permission, principal, host } };
    throw new Mistake(operations.line, `a ${resource.type} has no operation ${word}, only ${known.join(", ")}`);
  });
}

/** Unlike in the `acls` section, a trailing `*` does not denote a prefix. */
function resourceOf({ line, value }: Entry): Resource {
  const fields = fieldsIn(value, ["type", "name", "patternType"]);
  const type = choiceOf(required(fields.type, "type", line), RESOURCE_TYPES);
  if (type === "cluster") return { type, pattern: "literal", name: CLUSTER };
  const name = textOf(required(fields.name, "name", line));
  if (name === "") throw new Mistake(line, "name has no value");
  const isPrefix = fields.patternType && choiceOf(fields.patternType, ["literal", "prefix"]) === "prefix";
  return { type, pattern: isPrefix ? "prefixed" : "literal", name };
}

function choiceOf<const Word extends string>(entry: Entry, words: readonly Word[]): Word {
  const text = textOf(entry);
  const word = words.find((one) => bare(one) === bare(text));
  if (word === undefined) throw new Mistake(entry.line, `${entry.key}: ${text} must be ${words.join(" or ")}`);
  return word;
}
