/** Which partition errors commands retry, and which are fatal. */
import { expect, test } from "vitest";
import { errorOf } from "../../../src/client/cluster/error-responses.js";
import { Retriable } from "../../../src/client/cluster/errors.js";
import { ERROR_CODES } from "../../../src/protocol/wire/errors.js";

test.each([
  ["NOT_LEADER_OR_FOLLOWER", true],
  ["NOT_ENOUGH_REPLICAS", true],
  ["CORRUPT_MESSAGE", false], // a corrupt record is permanent
  ["TOPIC_AUTHORIZATION_FAILED", false],
] as const)("%s is retried: %s", (name, isRetried) => {
  expect(errorOf("orders-0", { errorCode: ERROR_CODES[name] }) instanceof Retriable).toBe(isRetried);
});
