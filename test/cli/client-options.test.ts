/** A client file selects a command's cluster and options. Each setting is applied, harmless, reported or rejected. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { inOurWords } from "../../src/cli/kafka-tool-compat/translate.js";
import { makeProgram } from "../../src/cli/program.js";
import * as process from "../../src/platform/host/process/args-env-stdio.js";

vi.mock("../../src/platform/host/process/args-env-stdio.js", async (original) => ({
  ...(await original<typeof process>()),
  printError: vi.fn(),
  exit: vi.fn(),
}));
const directory = mkdtempSync(join(tmpdir(), "kontiki-client-options-"));
afterAll(() => rmSync(directory, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

let files = 0;
function saved(content: string | Buffer): string {
  const path = join(directory, `${files++}.conf`);
  writeFileSync(path, content);
  return path;
}

/** Parses a command without connecting. `options` is undefined if it fails before its action. */
async function run(line: string, content?: string | Buffer) {
  vi.clearAllMocks();
  const program = makeProgram();
  let options: Record<string, unknown> | undefined;
  for (const command of program.subcommands().flatMap((one) => [one, ...one.subcommands()]))
    if (command.commands.length === 0) command.action(() => void (options = command.opts()));
  const words = [...line.split(" "), ...(content === undefined ? [] : ["-F", saved(content)])];
  await program.parseAsync(inOurWords(program, words), { from: "user" });
  return { options, said: vi.mocked(process.printError).mock.calls.join("") };
}

const STAGING = "bootstrap.servers=staging:9092";
const ON_STAGING = { options: { bootstrap: "staging:9092" }, said: "" };
const NODE = `node.id=1
process.roles=broker
log.dirs=/nowhere
controller.listener.names=CONTROLLER
controller.quorum.voters=2@controller:9093
listeners=PLAINTEXT://:9092
advertised.listeners=PLAINTEXT://staging:9092`;

test.each(["-P -t a", "-C -t a", "topics delete a", "status", "perf", "copy --from old:9092"])(
  "%s uses the brokers of its file",
  async (line) => expect(await run(line, STAGING)).toMatchObject(ON_STAGING),
);

test.each([
  ["librdkafka's name", "metadata.broker.list=staging"],
  ["a BOM, spaces and CRLF", "\ufeff bootstrap.servers = PLAINTEXT://staging:9092, \r\n"],
  ["UTF-16", Buffer.from(`\ufeff${STAGING}\r\n`, "utf16le")],
  ["a node's settings", NODE],
])("a file with %s selects the cluster", async (_, content) => {
  expect(await run("status", content)).toMatchObject(ON_STAGING);
});

test("a node's configuration file makes a command connect to loopback when run on that node's machine", async () => {
  writeFileSync(join(directory, "meta.properties"), "node.id=1");
  const local = NODE.replace("/nowhere", directory.replaceAll("\\", "/"));
  expect((await run("status", local)).options).toMatchObject({ bootstrap: "127.0.0.1:9092" });
  expect(await run("status", local.replace("://:", "://staging:"))).toMatchObject(ON_STAGING);
});

test("a Kafka Connect worker's configuration file is not mistaken for a node's configuration", async () => {
  expect((await run("status", `${STAGING}\nlisteners=http://:8083`)).options).toMatchObject(ON_STAGING.options);
});

test.each([
  "bootstrap.servers=",
  "sasl.username=a\nbootstrap.servers=a:9092,\\\n  b:9092",
  "bootstrap.servers=${BROKERS}",
  'bootstrap.servers="staging"',
  "bootstrap.servers=staging:9092 # ours",
  "boostrap.servers=staging:9092",
  "bootstrap.controllers=staging:9093",
  "spring:\n  kafka:\n    bootstrap-servers:\n      - staging",
  "export KAFKA_BROKERS=staging",
  '{"bootstrap.servers": "staging:9092"}',
  `${STAGING}\nmetadata.broker.list=other:9092`,
])("%j does not fall back to localhost, and --bootstrap overrides it", async (content) => {
  const { options, said } = await run("topics delete a", content);
  expect(options).toBeUndefined();
  expect(said).toMatch(/kontiki: .*bootstrap\.servers/);
  expect((await run("topics delete a -b typed", content)).options).toMatchObject({ bootstrap: "typed" });
});

test("KONTIKI_BOOTSTRAP never silently overrides a client's file", async () => {
  vi.stubEnv("KONTIKI_BOOTSTRAP", "staging:9092");
  for (const content of [`${STAGING},other:9092`, "client.id=a", NODE.replace("staging", "other")])
    expect(await run("status", content)).toMatchObject(ON_STAGING);
  const said = expect.stringContaining("names other, but KONTIKI_BOOTSTRAP is staging:9092") as string;
  expect(await run("status", "bootstrap.servers=other")).toEqual({ options: undefined, said });
  vi.stubEnv("KONTIKI_COMMAND_CONFIG", saved("bootstrap.servers=other"));
  expect(await run("status")).toMatchObject({ ...ON_STAGING, said });
});

test.each([
  ["consume a", "isolation.level=READ_COMMITTED", { isolationLevel: "read_committed" }],
  [
    "consume a --isolation-level read_committed",
    "isolation.level=read_uncommitted",
    { isolationLevel: "read_committed" },
  ],
  ["produce a", "topic.compression.codec=lz4", { compression: "lz4" }],
  ["produce a", "acks=1\nlinger.ms=5\nkey.serializer=org.apache.kafka.common.serialization.StringSerializer", {}],
  ["consume a --group g --from latest", "group.id=h\nauto.offset.reset=none", { group: "g" }],
  ["status", "group.id=g\ntransactional.id=t\nenable.auto.commit=false\nschema.registry.url=http://r:8081", {}],
])("%s accepts %j without a note", async (line, content, options) => {
  expect(await run(line, content)).toMatchObject({ options, said: "" });
});

test.each([
  ["consume a", "group.id=g"],
  ["consume a", "auto.offset.reset=latest"],
  ["produce a", "partitioner=consistent"],
  ["produce a", "value.serializer=com.example.Avro"],
  ["schemas list", "schema.registry.url=http://r:8081"],
  ["perf", "request.required.acks=1"],
  ["status", "interceptor.classes=a.B"],
  ["status", "ssl.ca.location=ca.pem"],
  ["status", "enable.ssl.certificate.verification=false"],
])("%s reports that it ignores %s", async (line, setting) => {
  const { options, said } = await run(line, setting);
  expect(options).toBeDefined();
  expect(said).toContain(`ignoring ${setting.split("=")[0]}`);
});

test("an empty file does not select localhost silently", async () => {
  expect((await run("status", "")).said).toContain("contains no settings: connecting to 127.0.0.1:9092");
});

test("a stray line is reported by its number, because it may be a secret", async () => {
  expect((await run("status", "client.id=a\nczNjcmV0==")).said).toContain("ignoring line 2:");
});

test.each([
  ["produce a", "transactional.id=t"],
  ["consume a", "isolation.level=read_commited"],
  ["consume a --group g", "enable.auto.commit=false"],
  ["consume a --group g", "enable.auto.offset.store=false"],
  ["consume a --group g", "auto.offset.reset=error"],
])("%s rejects %s", async (line, setting) => {
  const { options, said } = await run(line, setting);
  expect(options).toBeUndefined();
  expect(said).toContain(setting.split("=")[0]);
});
