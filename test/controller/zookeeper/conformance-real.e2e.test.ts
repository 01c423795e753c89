/** Verifies our client's assumptions against Apache ZooKeeper, standalone and as an ensemble. */
import { describe, test } from "vitest";
import { conformance } from "./conformance.js";
import { findRealZooKeeper, startForTest } from "./real-zookeeper.js";

describe("Apache ZooKeeper", async () => {
  const found = await findRealZooKeeper();
  if ("missing" in found) return test.skip(found.missing);
  conformance("one server", (making) => startForTest(making, found, 1));
  conformance("three servers", (making) => startForTest(making, found, 3), false);
});
