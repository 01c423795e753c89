/** Settings files as users save them, and the files that Apache Kafka ships. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { nodeConfig } from "../../src/node/config.js";
import { loadSettings } from "../../src/node/load-settings.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-settings-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const FILE = `process.roles=broker,controller
node.id=1
controller.quorum.voters=1@localhost:9093
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
log.dirs=/srv/größe
`;

const KAFKA_4 = `process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
log.dirs=/tmp/kraft-combined-logs
offsets.topic.replication.factor=1
`;

const load = (content: string | Buffer, environment: Readonly<Record<string, string>> = {}) => {
  const file = join(folder, "server.properties");
  writeFileSync(file, content);
  return loadSettings(file, environment);
};
const node = (content: string | Buffer, environment: Readonly<Record<string, string>> = {}) =>
  nodeConfig(load(content, environment).settings, "box");

describe("a file as it was saved", () => {
  const utf16 = Buffer.from(`\ufeff${FILE}`, "utf16le");
  test.each([
    ["UTF-8", Buffer.from(FILE)],
    ["UTF-8 with a byte order mark", Buffer.from(`\ufeff${FILE}`)],
    ["UTF-16, as Notepad's Unicode", utf16],
    ["UTF-16, the other way round", Buffer.from(utf16).swap16()],
    ["UTF-16 without a mark", utf16.subarray(2)],
    ["Latin-1, as Java reads it", Buffer.from(FILE, "latin1")],
    ["with the line ends of Windows", Buffer.from(FILE.replaceAll("\n", "\r\n"))],
    ["with empty lines and blanks at its line ends", Buffer.from(FILE.replaceAll("\n", " \n\n"))],
    ["without a last line end", Buffer.from(FILE.trimEnd())],
  ])("%s", (_, bytes) => {
    expect(node(bytes)).toMatchObject({
      nodeId: 1,
      dataDirectory: resolve("/srv/größe"),
      controllerListener: { host: "localhost", port: 9093 },
    });
  });

  test("the error names a path that is a directory or does not exist", () => {
    expect(() => loadSettings(folder, {})).toThrow(/^--config: .*kontiki-settings-.* is a directory/);
    expect(() => loadSettings(join(folder, "none"), {})).toThrow(/^--config: .*none/);
  });
});

describe("files for Apache Kafka", () => {
  test("the file that Kafka 4 ships bootstraps a single-voter quorum", () => {
    expect(node(KAFKA_4)).toMatchObject({
      voters: [{ id: 1, host: "localhost", port: 9093 }],
      dataDirectory: resolve("/tmp/kraft-combined-logs"),
    });
  });

  test("several controllers listed only by address are rejected with the setting to use instead", () => {
    const several = KAFKA_4.replace("servers=localhost:9093", "servers=a:9093,b:9093");
    expect(() => node(several)).toThrow(
      "replace it with controller.quorum.voters=1@a:9093,2@b:9093, using the node.id of each",
    );
  });

  test("zookeeper.connect is rejected with its line number and the setting to use instead", () => {
    expect(() => node("broker.id=0\nzookeeper.connect=localhost:2181\nlog.dirs=/tmp/kafka-logs\n")).toThrow(
      /^zookeeper\.connect=localhost:2181: nodes store the metadata themselves.*controller\.quorum\.voters=.*\(line 2 of .*server\.properties\)$/,
    );
  });

  test("without any host, a node binds all interfaces and advertises the machine's host name", () => {
    const config = node(KAFKA_4.replace(/^advertised.*\n/m, ""));
    expect(config).toMatchObject({
      machineName: "box",
      listeners: [{ bind: { host: "", port: 9092 }, advertised: { host: "", port: 9092 } }],
      controllerListener: { host: "", port: 9093 },
    });
  });

  test("0.0.0.0 cannot be advertised to clients", () => {
    expect(() => node(FILE.replace("PLAINTEXT://localhost", "PLAINTEXT://0.0.0.0"))).toThrow(
      "add advertised.listeners=PLAINTEXT://HOST:9092",
    );
  });
});

describe("mistakes that would lose data", () => {
  test.each([
    ["log.retention.ms=0", "log.retention.ms=0: must be at least 1, or -1"],
    ["log.retention.hours=0", "log.retention.hours=0: must be at least 1, or -1"],
    ["controller.quorum.voters=1@127.0.0.1:9093;2@127.0.0.1:9094", "separate multiple values with commas"],
    [
      "advertised.listeners=PLAINTEXT://${HOST}:9092",
      "${HOST} is not a host name or address: a placeholder was not replaced",
    ],
    ["log.dirs=", "log.dirs=: is empty"],
    ["log.dirs=C:\\\\data\\new", "control character"],
    ["log.retention.ms=6M", "must be a whole number of milliseconds"],
    ["log.retention.hours=90min", "must be a whole number of hours"],
    ["num.partitions=3 # three", "put the comment on its own line"],
    ['num.partitions="3"', "remove the quotes"],
  ])("%s is rejected", (line, wrong) => {
    expect(() => node(`${FILE}${line}\n`)).toThrow(wrong);
  });

  test("a time or a size may have a unit, in the file and in the environment", () => {
    const file = `${FILE}log.retention.ms=7d\nlog.retention.hours=3d\nlog.cleaner.dedupe.buffer.size=64MiB\n`;
    const { settings } = load(file, { KAFKA_LOG_SEGMENT_BYTES: "1GiB" });
    const names = [
      "log.retention.ms",
      "log.retention.hours",
      "log.cleaner.dedupe.buffer.size",
      "log.segment.bytes",
    ] as const;
    expect(names.map((name) => settings.text(name))).toEqual(["604800000", "72", "67108864", "1073741824"]);
  });

  test("a trailing newline, as in a secret file, is stripped from a value", () => {
    const { settings } = load(FILE, { KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: "true\n", KAFKA_LOG_DIRS: "data \r\n" });
    expect(settings.flag("unclean.leader.election.enable")).toBe(true);
    expect(settings.text("log.dirs")).toBe(resolve("data"));
  });

  test("quotes that become part of a name or a path cause a warning", () => {
    expect(load(`${FILE}broker.rack='b'\n`).warnings.join("\n")).toContain(
      "broker.rack='b': the quotes are part of the value: remove them (line 7",
    );
  });

  test("directories are compared as resolved paths, whether they are relative or absolute", () => {
    const file = FILE.replace("/srv/größe", "data");
    for (const cordoned of ["data", resolve("data").replaceAll("\\", "/"), "*"])
      expect(node(`${file}cordoned.log.dirs=${cordoned}\n`).dataDirectory).toBe(resolve("data"));
    expect(() => node(`${file}cordoned.log.dirs=date\n`)).toThrow("is not in log.dirs");
  });

  test("the error names the environment variable", () => {
    expect(() => load(FILE, { KAFKA_LOG_DIRS: "" })).toThrow("log.dirs=: is empty (KAFKA_LOG_DIRS)");
  });
});
