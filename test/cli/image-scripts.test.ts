/** The container image's replacements for Kafka's scripts preserve the meaning of each option, or reject it. */
import { expect, test } from "vitest";
import { CONSOLE_CONSUMER, consumerOptions } from "../../src/cli/image/console-consumer.js";
import * as scripts from "../../src/cli/image/kafka-script-translations.js";
import { ToolArguments } from "../../src/cli/image/tool-arguments.js";
import { formatLine } from "../../src/tools/records/consume-format-string.js";

const { CONSUMER_GROUPS: GROUPS, CONSOLE_PRODUCER: PRODUCER, CONFIGS, LEADER_ELECTION, ACLS } = scripts;
const ours = (line: string, script: scripts.Script) =>
  script.words(new ToolArguments(line.split(" "), script.syntax)).join(" ");
const consumer = (line: string, file = {}, warn?: (text: string) => void) =>
  consumerOptions(new ToolArguments(line.split(" "), CONSOLE_CONSUMER), new Map(Object.entries<string>(file)), warn);
const RESET = "--reset-offsets --group g";

test.each([
  [`${RESET} --all-topics --to-earliest`, GROUPS, "groups reset --to-earliest --all-topics --dry-run -- g"],
  [
    `${RESET} --topic t --to-datetime 2026-01-01T10:00:00.000 --execute`,
    GROUPS,
    "groups reset --topic=t --to-datetime=2026-01-01T10:00:00.000Z --execute -- g",
  ],
  ["--delete-offsets --group g --topic t:0", GROUPS, "groups delete --topic=t:0 -- g"],
  ["--topic t --property key.separator=:", PRODUCER, "produce -- t"],
  ["--topic t --property parse.key=true", PRODUCER, "produce --key-separator \t --require-key -- t"],
  ["--alter --broker 1 --add-config a=b", CONFIGS, "brokers alter --add-config=a=b --broker=1"],
  ["--add --deny-principal User:a --topic t", ACLS, "acls add --deny-principal=User:a --topic=t --operation=All"],
  [
    "--add --allow-principal User:a --topic t --producer",
    ACLS,
    "acls add --allow-principal=User:a --topic=t --producer",
  ],
])("%s is translated", (line, script, words) => expect(ours(line, script)).toBe(words));

test.each([
  [`${RESET} --to-earliest --execute`, GROUPS, "--all-topics"],
  [`${RESET} --all-topics --to-earliest --execute --dry-run`, GROUPS, "exactly one"],
  [`${RESET} --all-topics --to-earliest --execute=false`, GROUPS, "not supported"],
  ["--delete --group g --topic t", GROUPS, "--topic with --delete"],
  ["--delete --group g --dry-run", GROUPS, "--dry-run with --delete"],
  ["--delete-offsets --group g", GROUPS, "missing --topic"],
  ["--list --state Stable", GROUPS, "Stable"],
  ["--topic t --property parse.headers=true", PRODUCER, "parse.headers"],
  ["--alter --entity-type brokers --add-config a=b", CONFIGS, "--entity-default"],
  ["--election-type UNCLEAN --all-topic-partitions", LEADER_ELECTION, "UNCLEAN"],
  ["--remove --topic t", ACLS, "kontiki acls"],
])("%s is rejected", (line, script, text) => expect(() => ours(line, script)).toThrow(text));

test("the console consumer starts at the end, and obeys its configuration file", () => {
  expect(consumer("--group g")).toMatchObject({ from: "latest", group: "g", committed: false });
  const file = { "group.id": "f", "isolation.level": "read_committed", "auto.offset.reset": "earliest" };
  expect(consumer("--topic t", file)).toMatchObject({ from: "beginning", group: "f", committed: true });
  expect(() => consumer("--group g", file)).toThrow("the same group");
  expect(() => consumer("--offset 3")).toThrow("requires --partition");
});

test.each([
  [{ "group.id": "app" }, "app", "commits"],
  [{ "group.id": "app", "enable.auto.commit": "false" }, undefined, "without a group"],
  [{ "auto.offset.reset": "none" }, undefined, "starting at the end"],
])("an application's file with %j works for the console consumer, with a warning", (file, group, text) => {
  const notes: string[] = [];
  expect(consumer("--topic t", file, (note) => notes.push(note)).group).toBe(group);
  expect(notes).toEqual([expect.stringContaining(text)]);
});

test("the console consumer prints Kafka's columns in Kafka's order", () => {
  const names = ["key", "headers", "offset", "partition", "timestamp"];
  const { format = [] } = consumer(names.map((name) => `--property print.${name}=true`).join(" "));
  const record = { topic: "t", partition: 1, offset: 2, timestamp: 3, key: null, value: Buffer.from("v"), headers: [] };
  expect(String(formatLine(format, record, undefined, (bytes) => bytes))).toBe(
    "CreateTime:3\tPartition:1\tOffset:2\tNO_HEADERS\tnull\tv\n",
  );
});
