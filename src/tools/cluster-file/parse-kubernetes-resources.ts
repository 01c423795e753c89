/**
 * Handles Kubernetes resources (documents with `apiVersion` and `kind`), from manifests or kubectl output. Decides
 * whether each resource is parsed, skipped or rejected.
 */
import { nearestOf } from "../../platform/base/similar-names.js";
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { isInternalTopic } from "../../controller/metadata/topic-name.js";
import { type ClusterFile, NOTHING, type SecretKey } from "./cluster-file.js";
import { type Collect, entriesOf, fieldsIn, itemsOf, required, textOf } from "./yaml-field-accessors.js";
import { literalPassword, SECTIONS } from "./parse-document-sections.js";
import { readKafkaTopic, readKafkaUser, type Spec, topicNameOf } from "./strimzi.js";
import { type Entry, Mistake, type Tree } from "./yaml.js";

export const ONLY_STRIMZI = "only KafkaTopic and KafkaUser are applied";
const STRIMZI = "kafka.strimzi.io";
const VERSIONS: readonly string[] = ["v1", "v1beta2", "v1beta1", "v1alpha1"];
const KINDS: readonly string[] = ["KafkaTopic", "KafkaUser"];
const FIELDS = ["apiVersion", "kind", "metadata", "spec", "status"] as const;
const SECRET_FIELDS = ["apiVersion", "kind", "metadata", "data", "stringData", "type", "immutable"] as const;

export type Finding = { readonly line: number } & (
  | { readonly is: "wanted"; readonly file: ClusterFile }
  /** The resource's `strimzi.io/cluster` label. */
  | { readonly is: "cluster"; readonly value: string }
  | { readonly is: "secret"; readonly name: string; readonly namespace: string | null; readonly tree: Tree }
  | { readonly is: "skipped"; readonly what: string; readonly why: string; readonly mayHaveTopics: boolean }
);

const entryAt = (tree: Tree | undefined, key: string): Entry | undefined =>
  tree?.kind === "map" ? tree.entries.find((one) => one.key === key && one.value.kind !== "empty") : undefined;

function textAt(tree: Tree, ...path: readonly string[]): string | null {
  const found = path.reduce<Tree | undefined>((inner, key) => entryAt(inner, key)?.value, tree);
  return found?.kind === "text" ? found.text : null;
}

export const isResource = (tree: Tree): boolean => (entryAt(tree, "apiVersion") ?? entryAt(tree, "kind")) !== undefined;

/** @throws Mistake */
export function readResource(tree: Tree, collect: Collect): readonly Finding[] {
  const { line } = tree;
  const [apiVersion = "", kind = ""] = ["apiVersion", "kind"].map((key) =>
    textOf(required(entryAt(tree, key), key, line)),
  );
  const section = SECTIONS.map((key) => entryAt(tree, key)).find((one) => one !== undefined);
  if (section !== undefined)
    throw new Mistake(
      section.line,
      `${section.key} is not a field of a ${kind}: separate the two documents with a --- line`,
    );
  if (kind.endsWith("List")) {
    const { items } = fieldsIn(tree, ["apiVersion", "kind", "metadata", "items"]);
    if (textAt(tree, "metadata", "continue"))
      throw new Mistake(line, "the list is incomplete: it is only one page of a paginated response");
    return (items ? itemsOf(items.value) : []).flatMap((item) => collect("", () => readResource(item, collect)));
  }
  const name = textAt(tree, "metadata", "name");
  const what = name === null ? kind : `${kind} ${name}`;
  const namespace = textAt(tree, "metadata", "namespace");
  if (kind === "Secret" && name !== null) return [{ is: "secret", line, name, namespace, tree }];

  const [group, version = ""] = apiVersion.split("/");
  if (!KINDS.includes(kind)) {
    const near = nearestOf(kind, KINDS);
    if (near !== null) throw new Mistake(line, `unknown kind ${kind}; did you mean ${near}?`);
    const mayHaveTopics = group !== STRIMZI && kind !== "Namespace";
    return [{ is: "skipped", line, what, why: ONLY_STRIMZI, mayHaveTopics }];
  }
  if (group !== STRIMZI || !VERSIONS.includes(version))
    throw new Mistake(line, `${what}: ${apiVersion} is not supported, only Strimzi's ${STRIMZI}/v1 and v1beta2`);
  return collect(`${what}: `, () => {
    const { metadata, spec } = fieldsIn(tree, FIELDS);
    const named = required(entryAt(metadata?.value, "name"), "metadata.name", line);
    const misplaced = entryAt(metadata?.value, "spec");
    if (misplaced)
      throw new Mistake(misplaced.line, "spec is indented too far: it must be at the same level as metadata");
    const resource = { line: named.line, name: textOf(named), namespace, spec: spec?.value ?? { kind: "empty", line } };
    return readStrimzi(kind, tree, resource, (subject, read) => collect(`${what}: ${subject}`, read));
  });
}

function readStrimzi(kind: string, tree: Tree, resource: Spec, collect: Collect): readonly Finding[] {
  const { line, name } = resource;
  const topic = kind === "KafkaTopic" ? topicNameOf(resource) : null;
  const why = topic !== null && isInternalTopic(topic) ? "it is an internal topic" : whyUnmanaged(tree);
  const wanted = (file: Partial<ClusterFile>): Finding => ({ is: "wanted", line, file: { ...NOTHING, ...file } });
  if (why !== null)
    return [
      { is: "skipped", line, what: `${kind} ${name}`, why, mayHaveTopics: false },
      wanted({ unmanagedTopics: topic === null ? [] : [topic] }),
    ];
  const cluster = textAt(tree, "metadata", "labels", "strimzi.io/cluster");
  return [
    wanted(topic === null ? readKafkaUser(resource) : { topics: [readKafkaTopic(resource, collect)] }),
    ...(cluster === null ? [] : [{ is: "cluster", line, value: cluster } as const]),
  ];
}

/** Returns why Strimzi does not reconcile the resource, or null. The spec of such a resource may be outdated. */
function whyUnmanaged(tree: Tree): string | null {
  const annotation = (name: string) => textAt(tree, "metadata", "annotations", name)?.toLowerCase();
  if (annotation("strimzi.io/managed") === "false") return "it has strimzi.io/managed: false";
  if (annotation("strimzi.io/pause-reconciliation") === "true") return "it has strimzi.io/pause-reconciliation: true";
  return textAt(tree, "metadata", "deletionTimestamp") === null ? null : "Kubernetes is deleting it";
}

/** The value of one key of a Secret. `stringData` takes precedence, as in Kubernetes. @throws Mistake */
export function secretValue(tree: Tree, { key }: SecretKey): string {
  if (entryAt(tree, "sops")) throw new Mistake(tree.line, "it is encrypted: decrypt it with sops first");
  const { data, stringData } = fieldsIn(tree, SECRET_FIELDS);
  const valueIn = (all?: Entry) => all && entriesOf(all.value, "{password: …}").find((one) => one.key === key);
  const plain = valueIn(stringData);
  if (plain) return literalPassword(plain).text;
  const entry = required(valueIn(data), `the key ${key}`, tree.line);
  const encoded = textOf(entry).replace(/\s/g, "");
  const bytes = Buffer.from(encoded, "base64");
  const { text, encoding } = decodeText(bytes);
  if (bytes.toString("base64") === encoded && encoding === "UTF-8") return text;
  throw new Mistake(entry.line, `${key} is not base64-encoded text: put a plain-text password under stringData`);
}
