import { expect, test } from "vitest";
import { isWarning } from "../../../src/cli/takeover/messages.js";

test.each([
  "accepted loss",
  "not carried over",
  "stop ZooKeeper",
  "offsets are missing",
  "from a torn write",
  "cannot tell whether",
  "fewer replicas remain",
  "lack a segment",
  "before the disk is full",
  "the leader epoch falls",
  "the node will not start",
  "too old for Kafka 4",
  "to keep Kafka's behaviour",
])("a note that a released version wrote with '%s' is a warning", (phrase) => {
  expect(isWarning(`node 2: ${phrase}`)).toBe(true);
});

test("other notes are not warnings", () => {
  expect(isWarning("retention deletes nothing that Kafka would have kept")).toBe(false);
});
