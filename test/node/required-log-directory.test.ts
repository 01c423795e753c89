/** A node never uses Kafka's default log directory, which is in /tmp. */
import { expect, test } from "vitest";
import { redirect } from "../../src/node/kafka-migration-marker-file.js";
import { requireLogDirectory } from "../../src/node/required-log-directory.js";

const check =
  (settings: Record<string, string>, names: readonly string[] | null = null) =>
  () =>
    requireLogDirectory(new Map(Object.entries(settings)), () => names && [...names]);

test.each<Record<string, string>>([
  { "log.dirs": "/tmp/kafka-logs" },
  { "log.dir": "/data" },
  { "process.roles": "controller", "metadata.log.dir": "/data" },
])("%o names all directories that the node uses", (settings) => expect(check(settings)).not.toThrow());

test.each<Record<string, string>>([
  { "process.roles": "controller" },
  { "process.roles": "broker,controller", "metadata.log.dir": "/data" },
  { "kontiki.coordination": "zookeeper" },
])("%o is rejected", (settings) => expect(check(settings)).toThrow("log.dirs is required: a directory on a"));

test.each(["meta.properties", "quorum"])("the error says how to keep existing data, such as %s", (name) =>
  expect(check({}, [name])).toThrow(/\/tmp\/kafka-logs, contains data.*move that directory.*log\.dirs=\/tmp\/kafka/),
);

test("a takeover does not inherit Kafka's default", () =>
  expect(() => redirect(new Map(), {}, [])).toThrow("log.dirs is required"));
