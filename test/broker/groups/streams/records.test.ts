/** kafka-records.txt has the keys and values that Apache Kafka 4.3.1 wrote for one group: two members joined, got standbys and left, and the group was deleted. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { replay } from "../../../../src/broker/groups/streams/replayable-state-changes.js";
import { isBlank, newStreamsGroup, stateOf } from "../../../../src/broker/groups/streams/group.js";
import { changeOf, recordOf } from "../../../../src/broker/groups/streams/records.js";
import { prefixOf } from "../../../../src/protocol/wire/internal/version-prefix.js";

const lines = readFileSync(join(__dirname, "kafka-records.txt"), "utf8").trimEnd().split("\n");
const hex = (bytes: Uint8Array | null) => (bytes === null ? "-" : Buffer.from(bytes).toString("hex"));

function read(line: string) {
  const [key = "", value = ""] = line.split(" ");
  const keyBytes = Buffer.from(key, "hex");
  const found = changeOf(prefixOf(keyBytes), keyBytes, value === "-" ? null : Buffer.from(value, "hex"));
  if (found === null) throw new Error(`no record of a streams group: ${line}`);
  return found;
}

test("Kafka's records round-trip byte for byte", () => {
  const written = lines.map(read).map(({ group, change }) => recordOf(group, change));
  expect(written.map(({ key, value }) => `${hex(key)} ${hex(value)}`)).toEqual(lines);
});

test("replaying Kafka's records yields a group that becomes stable, then empty, and is deleted", () => {
  const group = newStreamsGroup("g");
  const seen = lines.map((line) => {
    replay(group, read(line).change);
    return `${stateOf(group)} ${group.members.size}`;
  });
  expect(seen).toEqual(expect.arrayContaining(["Stable 1", "Reconciling 2", "Stable 2", "Empty 0"]));
  expect([isBlank(group), group.holders.size]).toEqual([true, 0]);
});
