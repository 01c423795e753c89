/**
 * Compatibility of the metadata log. A build stops at a record that it does not know, so no record may be written below
 * the feature level that introduced it.
 */
import { expect, test } from "vitest";
import { FEATURE_LEVEL, type MetadataRecord } from "../../../src/controller/metadata/records.js";

/**
 * The feature level that introduced each record kind. A new kind requires a new feature level, and is written only in
 * clusters at that level.
 */
const CAME_WITH: { readonly [kind in MetadataRecord["kind"]]: number } = {
  cluster: 1,
  "feature-level": 1,
  "broker-registered": 1,
  "broker-unregistered": 3,
  "broker-changed": 1,
  "topic-made": 1,
  "topic-deleted": 1,
  "partitions-made": 1,
  "partitions-changed": 1,
  "partitions-reassigned": 1,
  "config-changed": 1,
  "security-changed": 3,
  "producer-ids": 1,
  "tier-changed": 7,
};

test("no record type is newer than the feature level that excludes older builds", () => {
  expect(Math.max(...Object.values(CAME_WITH))).toBeLessThanOrEqual(FEATURE_LEVEL);
});
