/**
 * Many callers share the connections to the registry leader, so no caller may block a connection or cause it to close.
 */
import { expect, test } from "vitest";
import { REGISTRY_LIMITS } from "../../../../src/broker/schemas/limits.js";
import { oversized } from "../../../../src/broker/server/schemas/tunneled-rest-request-handler.js";
import { purposeOf } from "../../../../src/broker/server/schemas/peer-registry.js";

test.each([
  ["GET", "/schemas/ids/1", "schemas"],
  ["GET", "/schemas/ids/1/subjects?deleted=true", "schemas"],
  ["GET", "/schemas/ids/1?format=serialized", "registrations"],
  ["GET", "/schemas/ids/1?format=resolved", "registrations"],
  ["GET", "/subjects/s/versions/1?deleted=true&form%61t=SERIALIZED", "registrations"],
  ["POST", "/subjects/s", "registrations"],
])("%s %s is forwarded on the connection for %s", (method, target, purpose) => {
  expect(purposeOf({ method, target })).toBe(purpose);
});

test("a body that the leader would reject is not sent there", () => {
  expect(oversized(REGISTRY_LIMITS.bodyBytes)).toBeNull();
  expect(oversized(REGISTRY_LIMITS.bodyBytes + 1)).toMatchObject({ status: 413 });
});
