import { expect, test } from "vitest";
import { fileOf, meaningOf, readClusterFile, SAMPLE } from "./sample.js";

const meaning = (text: string | Uint8Array) => meaningOf(fileOf(text));
const problems = (text: string) =>
  readClusterFile(Buffer.from(text)).problems.map((one) => `${one.line}: ${one.message}`);
const setting = (name: string, value: string) => `topics:\n  a:\n    config:\n      ${name}: ${value}`;

test("units are parsed to numbers, permission shortcuts to ACLs, and retention hours to log.retention.ms", () => {
  const { topics, acls, quotas, settings } = fileOf(SAMPLE);
  expect(topics[0]).toEqual({
    line: 3,
    name: "orders",
    partitions: 12,
    replicas: 3,
    config: [{ line: 3, name: "retention.ms", value: "604800000" }],
  });
  expect(
    acls.map(({ line, acl }) => `${line} ${acl.principal} ${acl.operation} ${acl.type} ${acl.pattern} ${acl.name}`),
  ).toEqual([
    "11 User:shop write topic literal orders",
    "11 User:shop describe topic literal orders",
    "11 User:shop create topic literal orders",
    "12 User:shop read topic literal prices",
    "12 User:shop describe topic literal prices",
    "12 User:shop read group prefixed shop-",
  ]);
  expect(quotas).toEqual([
    { line: 16, entity: { user: "shop" }, values: new Map([["producer_byte_rate", 10_485_760]]) },
  ]);
  expect(settings).toEqual([{ line: 17, name: "log.retention.ms", value: "259200000" }]);
});

const DATA = {
  topics: [
    { name: "orders", partitions: "12", replicationFactor: 3, config: { "retention.ms": 604_800_000 } },
    { name: "prices", Partitions: 3, configs: { "cleanup.policy": ["Compact"] } },
  ],
  users: { shop: { passwordFrom: { file: "shop.password" } } },
  acls: [
    { allow: "User:shop", produce: ["orders"] },
    { allow: "shop", consume: "prices", group: "shop-*" },
  ],
  quotas: [{ user: "shop", producer_byte_rate: "10 MiB/s" }],
  settings: { "log.retention.hours": "3d" },
};

test.each<[string, string | Uint8Array]>([
  ["CRLF", SAMPLE.replaceAll("\n", "\r\n")],
  ["CR", SAMPLE.replaceAll("\n", "\r")],
  ["a BOM", `\ufeff${SAMPLE}`],
  ["UTF-16", Buffer.from(`\ufeff${SAMPLE.replaceAll("\n", "\r\n")}`, "utf16le")],
  ["UTF-16, big-endian", Buffer.from(`\ufeff${SAMPLE}`, "utf16le").swap16()],
  ["tabs", SAMPLE.replace(/^( {2})+/gm, (spaces) => "\t".repeat(spaces.length / 2))],
  [
    "tabs after dashes and colons",
    SAMPLE.replace(/^( {2})+/gm, (all) => "\t".repeat(all.length / 2)).replace(/([-:]) /g, "$1\t"),
  ],
  ["no-break spaces", SAMPLE.replace(/^ +(\w+: )?/gm, (start) => start.replaceAll(" ", "\u00a0"))],
  ["quotes around everything", SAMPLE.replace(/^#.*/, "").replace(/[a-zA-Z\d][\w.*-]*/g, '"$&"')],
  ["markers of a document", `---\n${SAMPLE}---\n`],
  ["JSON", JSON.stringify(DATA)],
  ["JSON with tabs", JSON.stringify(DATA, null, "\t")],
])("a file with %s means the same", (_, text) => expect(meaning(text)).toBe(meaning(SAMPLE)));

test.each([
  ["retention.ms", "1h30m", "5400000"],
  ["retention.ms", "7 days", "604800000"],
  ["retention.ms", "forever", "-1"],
  ["retention.ms", "604_800_000", "604800000"],
  ["retention.ms", "6.048e+08", "604800000"],
  ["retention.ms", "default", null],
  ["max.compaction.lag.ms", "9223372036854775807", "9223372036854775807"],
  ["max.compaction.lag.ms", "9223372036854776000", "9223372036854775807"],
  ["retention.bytes", "1.5GiB", "1610612736"],
  ["max.message.bytes", "10MB", "10000000"],
  ["unclean.leader.election.enable", "No", "false"],
  ["cleanup.policy", "compact, delete", "compact,delete"],
  ["confluent.placement.constraints", "x", "x"],
])("%s: %s is %s", (name, text, value) => expect(fileOf(setting(name, text)).topics[0]?.config[0]?.value).toBe(value));

test.each([...["168", "168.0", "+168", "1_68", "1.68e2", "7d"].map((text) => [text, "604800000"]), ["-1", "-1"]])(
  "log.retention.hours: %s is %s ms",
  (text, value) => expect(fileOf(`settings: {log.retention.hours: ${text}}`).settings[0]?.value).toBe(value),
);

test("names and passwords that look like numbers stay as they are, and anchors can be merged", () => {
  const { topics, users } = fileOf(
    "x-big: &big {partitions: 9, replicas: 2}\ntopics:\n  007: {<<: *big, replicas: 1}\nusers: {a: {password: 0123}}",
  );
  expect(topics).toMatchObject([{ name: "007", partitions: 9, replicas: 1 }]);
  expect(users[0]?.password?.text).toBe("0123");
});

test.each<[string, RegExp]>([
  ["", /^1: the file is empty/],
  ["topic:\n  a: {}", /^1: unknown key topic; did you mean topics/],
  ["topics:\n  a: {}\n  a: {}", /^3: a is already defined on line 2/],
  ["topics:\n  a: {partitions:3}", /^2: topic a: expected a colon and a space after partitions/],
  ["topics:\n  a: {retention.ms: 1d}", /^2: .*settings belong under config/],
  ["topics:\n  a:\n    partitions: 1.000", /^3: .*whole number/],
  ["topics:\n  a b: {}", /^2: .*Topic name is invalid/],
  ["topics: [__consumer_offsets]", /internal/],
  ["topics:\n  a:\n    partitions: 3\n   replicas: 3", /^4: not valid YAML/],
  ["topics: [a, null]", /^1: .*write "null" in quotes/],
  ["topics:\n  a: {partitions: ${PARTS}}", /^2: variables such as .* are not expanded/],
  ["topics:\n  a:\n    partitions: {{ .Values.parts }}", /^3: variables such as .* are not expanded/],
  ["topics:\n  a:\n    partitions: ${PARTS}", /^3: .*whole number.*; variables are not expanded/],
  ["topics:\n    a:\n\tb:", /^3: indented with both tabs and spaces/],
  [setting("retention.ms", "6M"), /^4: .*such as 30s/],
  [setting("retention.ms", "10MiB"), /^4: .*such as 30s/],
  [setting("retention.ms", "1,5d"), /^4: .*such as 30s/],
  [setting("retention.ms", ""), /^4: .*has no value/],
  [setting("retention.hours", "1"), /did you mean retention\.ms/],
  [setting("cleanup.polcy", "compact"), /did you mean cleanup\.policy/],
  ["settings: {retention.ms: 1d}", /did you mean log\.retention\.ms/],
  [
    "settings:\n  log.retention.ms: 1d\n  log.retention.hours: 2",
    /^3: log\.retention\.ms is already defined on line 2/,
  ],
  ["acls:\n  - {allow: a, consume: b}", /^2: ACL 1: consume also requires a group/],
  ["acls:\n  - {allow: a, consume: b, group: *}", /^2: .*in quotes/],
  ["acls:\n  - {allow: “a”, produce: b}", /^2: typographic quotes/],
  ["acls:\n  - {deny: 'a ', produce: b}", /^2: .*ends with a space/],
  ["acls:\n  - deny: bob, eve\n    produce: b", /^2: .*several as \[bob, eve\]/],
  ["acls:\n  - {deny: 'user:bob', produce: b}", /^2: .*User:bob/],
  ["acls:\n  - {deny: a, produce: b, host: 10.0.0.0/8}", /^2: .*would match no client/],
  ["settings: {listener.name.a.ssl.keystore.password: x}", /is a sensitive setting/],
  ["settings: {listener.name.a.plain.sasl.jaas.config: x}", /is a sensitive setting/],
  ["acls:\n  - {allow: a, produce: '*-eu'}", /only allowed alone or at the end/],
  ["acls:\n  - {allow: a, group: g, operations: write}", /a group has no operation write/],
  ["quotas:\n  - {user: '*', producer_byte_rate: 1}", /<default>/],
  ["quotas:\n  - {user: a, connection_creation_rate: 1}", /applies only to an ip/],
  ["users:\n  a:\n    password: ${SECRET}", /^3: .*passwordFrom/],
  [`a: ${"[".repeat(30)}${"]".repeat(30)}`, /nested more than/],
  [
    ["a0: &a0 [x, x]", ...Array.from({ length: 30 }, (_, i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`)].join("\n"),
    /more than 1000000 values/,
  ],
])("rejected with its line number: %j", (text, said) => expect(problems(text)).toEqual([expect.stringMatching(said)]));

test("a topic may be called null", () =>
  expect(fileOf("topics:\n  null: {}").topics).toMatchObject([{ name: "null" }]));

test("all mistakes are reported at once", () =>
  expect(problems("topics:\n  a: {partitions: 0}\n  b: {}\n  c: {replicas: x}")).toHaveLength(2));

test.each(["*hunter2", "!hunter2 x", "a,hunter2", '"a" hunter2', "@hunter2", "[hunter2]"])(
  "no message quotes the password %s",
  (text) => {
    const said = problems(`users:\n  a: {password: ${text}}`).join();
    expect(said).toMatch(/^2: /);
    expect(said).not.toContain("hunter2");
  },
);
