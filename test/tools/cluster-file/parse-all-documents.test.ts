/** Several files, directories and documents, and Strimzi's resources. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readSources } from "../../../src/tools/cluster-file/parse-all-documents.js";
import { problemsText } from "../../../src/tools/cluster-file/cluster-file.js";
import { loadClusterFiles } from "../../../src/tools/cluster-file/load.js";
import { fileOf, kafkaTopic, kafkaUser, meaningOf, SAMPLE } from "./sample.js";

const load = (...texts: readonly string[]) =>
  loadClusterFiles(texts.map((text, i) => ({ name: "abc".charAt(i), bytes: Buffer.from(text) })));
const said = (...texts: readonly string[]) => problemsText("a", load(...texts).problems);

function folderWith(files: { readonly [path: string]: string }): string {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-documents-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return folder;
}

const A = "topics:\n  a: {partitions: 3, config: {retention.ms: 7d}}\n";
const B = "topics:\n  b:\n  a: {replicas: 2, config: {retention.ms: 168h}}\n";
const BOTH = meaningOf(fileOf("topics: {a: {partitions: 3, replicas: 2, config: {retention.ms: 7d}}, b: {}}"));

test.each([
  ["two files", [A, B]],
  ["two documents", [`${A}---\n${B}`]],
  ["cat", [A + B]],
  ["cat of files from Windows", [`\ufeff${A}\ufeff${B}`.replaceAll("\n", "\r\n")]],
  ["cat of JSON", [`{"topics": {"a": {"replicas": 2}}}\n{\n"topics": ["b"]\n}\n`, A]],
  ["Strimzi beside ours", [A, kafkaTopic("b", "") + kafkaTopic("other", "{topicName: a, replicas: 2}")]],
])("%s are merged", (_, texts) => {
  expect(said(...texts)).toBe("");
  expect(meaningOf(load(...texts).file)).toBe(BOTH);
});

test("repeating a document does not change the result", () =>
  expect(meaningOf(fileOf(SAMPLE + SAMPLE))).toBe(meaningOf(fileOf(SAMPLE))));

test.each([
  [A, "\n\ntopics: {a: {partitions: 4}}", "b:3: topic a: partitions is 4 here, but 3 in a:2"],
  [A, "topics: {a: {config: {retention.ms: default}}}", "b:1: topic a: retention.ms is default here, but 7d in a:2"],
  [A, kafkaTopic("a", "{partitions: 1}"), "b:3: topic a: partitions is 1 here, but 3 in a:2"],
  [
    "settings: {log.retention.hours: 1}",
    "settings: {log.retention.ms: 2h}",
    "b:1: settings: log.retention.ms is 2h here, but 1h in a:1",
  ],
  [
    "users: {u: {password: x}}",
    "users: {u: {password: y}}",
    "b:1: user u: the password or its source is different in a:1",
  ],
  [
    "quotas: {user: u, request_percentage: 1}",
    kafkaUser("u", "{quotas: {requestPercentage: 2}}"),
    "b:3: quota of user u: request_percentage is 2 here, but 1 in a:1",
  ],
])("conflicting files are rejected with both locations: %#", (a, b, expected) =>
  expect(said(a, b)).toBe(`${expected}: use the same value in both, or remove one`),
);

test("an invalid file has all its questionable settings reported, however many errors precede them", () => {
  const many = Array.from({ length: 30 }, (_, i) => `  t${i}: {config: {message.format.version: "3.0"}}\n`).join("");
  const last = "  z:\n    config:\n      message.downconversion.enable: true\n      vendor.tier: hot\n";
  const lines = said(`topics:\n  a: {config: {cleanup.polcy: x, retention.hours: 1}}\n${many}${last}`).split("\n");
  expect(lines.slice(0, 2).join()).toMatch(/mean cleanup\.policy.*mean retention\.ms/);
  expect(lines.slice(-3)).toEqual([
    expect.stringMatching(/^a:35: topic z: message.downconversion.enable: Kafka 4 dropped/),
    "a:36: topic z: vendor.tier: no such topic setting: remove it",
    "and 12 more",
  ]);
});

test("a directory yields its files, with password files next to each, and skipped files are reported", () => {
  const users = "users: {u: {passwordFrom: {file: u.password}}}";
  const files = { "a.yml": A, "B.YAML": B, "README.md": "", ".hidden.yaml": "[", more: A };
  const folder = folderWith({ ...files, "team/u.yaml": users, "team/u.password": "secret\n" });
  expect(loadClusterFiles([folder])).toMatchObject({ problems: [], unread: [`${folder}/more`, `${folder}/team/`] });
  for (const loaded of [loadClusterFiles([folder], { recursive: true }), loadClusterFiles([folder, `${folder}/team`])])
    expect(loaded).toMatchObject({ problems: [], unread: [`${folder}/more`], passwords: new Map([["u", "secret"]]) });
});

test.each([
  [{}, /contains no \.yaml, \.yml or \.json file/],
  [{ "a.yaml": A, "b.yaml": "" }, /b\.yaml:1: the file is empty/],
  [
    { "a.yaml": A, "b.yaml": "#".repeat(2 ** 24) },
    /b\.yaml: with this file, the total size exceeds the limit of 16 MiB/,
  ],
])("a directory that may be incomplete is rejected: %#", (files, message) =>
  expect(problemsText("", loadClusterFiles([folderWith(files)]).problems)).toMatch(message),
);

test.skipIf(process.platform === "win32")(
  "a mounted ConfigMap is read from ..data, even before its symlinks are updated",
  () => {
    const folder = folderWith({ "..2/a.yaml": A, "..2/b.yaml": B, "..1/a.yaml": "topics: [old]" });
    symlinkSync("..2", join(folder, "..data"));
    for (const name of ["a.yaml", "gone.yaml"]) symlinkSync(`..data/${name}`, join(folder, name));
    const loaded = loadClusterFiles([folder], { recursive: true });
    expect(loaded).toMatchObject({ problems: [], notes: [], files: [`${folder}/a.yaml`, `${folder}/b.yaml`] });
    expect(meaningOf(loaded.file)).toBe(BOTH);
  },
);

const KUBECTL = `apiVersion: v1
items:
- apiVersion: kafka.strimzi.io/v1
  kind: KafkaTopic
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"kafka.strimzi.io/v1","spec":{"partitions":1}}
    creationTimestamp: null
    finalizers: [strimzi.io/topic-operator]
    labels: {strimzi.io/cluster: main}
    name: orders-eu
    namespace: kafka
  spec:
    config: {retention.ms: 6.048e+08}
    partitions: 12
    replicas: 3
    topicName: Orders_EU
  status: {topicName: Orders_EU, conditions: [{status: "True", type: Ready}]}
- apiVersion: kafka.strimzi.io/v1beta2
  kind: KafkaUser
  metadata: {name: audit}
  spec:
    authentication: {type: tls}
    authorization:
      type: simple
      acls:
      - {resource: {type: transactionalId, name: audit-, patternType: prefix}, operations: [Write, Describe]}
      - {resource: {type: group, name: "a*"}, operation: Read, type: deny, host: 10.0.0.7}
      - {resource: {type: cluster}, operations: [DescribeConfigs], host: "*"}
    quotas: {producerByteRate: 1048576, controllerMutationRate: 0.5}
- apiVersion: kafka.strimzi.io/v1beta2
  kind: KafkaConnector
  metadata: {name: sink}
kind: List
metadata: {resourceVersion: ""}
`;

test("kubectl output is equivalent to our own format, and other resource kinds are reported", () => {
  const { file, problems, notes, unread } = load(KUBECTL);
  const ours = `topics: {Orders_EU: {partitions: 12, replicas: 3, config: {retention.ms: 7d}}}
acls:
  - {allow: CN=audit, transactionalId: audit-*, operations: [write, describe]}
  - {deny: CN=audit, group: a*, pattern: literal, operations: read, host: 10.0.0.7}
  - {allow: CN=audit, cluster: true, operations: describe-configs}
quotas: {user: CN=audit, producer_byte_rate: 1MiB, controller_mutation_rate: 0.5}`;
  expect({ problems, unread }).toEqual({ problems: [], unread: [] });
  expect(JSON.parse(meaningOf(file))).toEqual(JSON.parse(meaningOf(fileOf(ours))));
  expect(notes).toEqual(["skipped KafkaConnector sink (a:32): only KafkaTopic and KafkaUser are applied"]);
});

const SCRAM = kafkaUser(
  "u, namespace: kafka",
  "{authentication: {type: scram-sha-512, password: {valueFrom: {secretKeyRef: {name: s, key: k}}}}}",
);
const secret = (rest: string, namespace = "kafka") =>
  `apiVersion: v1\nkind: Secret\nmetadata: {name: s, namespace: ${namespace}}\n${rest}\n`;

test.each([
  [secret(`data: {k: ${btoa("right")}, password: ${btoa("wrong")}}`), "right"],
  [secret("stringData: {k: right}"), "right"],
  [secret("stringData: {k: wrong}", "elsewhere"), undefined],
  [`${secret("stringData: {k: wrong}")}---\nusers: {u: {password: right}}`, "right"],
])("a KafkaUser's password comes from its Secret, or from users: %#", (text, password) => {
  const { problems, passwords, file } = load(SCRAM, text);
  expect([problems, passwords.get("u"), file.users[0]?.mechanisms]).toEqual([[], password, ["SCRAM-SHA-512"]]);
});

const labelled = (name: string) => kafkaTopic(`${name}, labels: {strimzi.io/cluster: ${name}}`, "{}");
const rule = (text: string) => kafkaUser("u", `{authorization: {type: simple, acls: [${text}]}}`);

test.each([
  [kafkaTopic("a", "{partition: 3}"), /^a:4: KafkaTopic a: unknown key partition; did you mean partitions/],
  [kafkaTopic("a", "{}").replace("KafkaTopic", "KafkaTopics"), /did you mean KafkaTopic/],
  [kafkaTopic("a", "{}").replace("kafka.strimzi.io", "platform.confluent.io"), /only Strimzi's/],
  [secret("data: {}") + A, /^a:5: topics is not a field of a Secret: separate the two documents with a ---/],
  [secret("data: {}"), /nothing to apply/],
  [labelled("x") + labelled("y"), /^a:7: .*strimzi.io\/cluster is y here, but x in a:3/],
  [rule("{resource: {type: topic}, operation: Read}"), /name is missing/],
  [rule("{resource: {type: topic, name: a, patternType: match}, operation: Read}"), /literal or prefix/],
  [rule("{resource: {type: cluster}, operation: All, type: deny, host: 10.0.0.0/8}"), /would match no client/],
  [SCRAM + secret("data: {k: hunter2}"), /^a:8: Secret s: k is not base64-encoded text/],
  [SCRAM + secret("stringData: {k: hunter2}\nsops: {version: 3}"), /encrypted/],
  [SCRAM + secret("data: {}"), /the key k is missing/],
  [SCRAM.replace(/password: .*/, "password: hunter2}}"), /expected password: \{valueFrom/],
])("a resource is never applied partially: %#", (text, message) => {
  expect(said(text)).toMatch(message);
  expect(said(text)).not.toContain("hunter2");
});

test("a kustomization without a kind is skipped, and counts as unread", () => {
  const texts = { "teams/kustomization.yaml": "resources: [pay.yaml]", "teams/pay.yaml": "topics: {pay: {}}" };
  const read = readSources(Object.entries(texts).map(([name, text]) => ({ name, content: Buffer.from(text) })));
  expect(read).toMatchObject({ problems: [], unread: ["Kustomization (teams/kustomization.yaml:1)"] });
});
