import { expect, test } from "vitest";
import { BrokerSettings } from "../../../../src/broker/server/broker-settings.js";
import {
  IGNORE_DYNAMIC,
  recoverableLimits,
} from "../../../../src/broker/server/quotas/connection-limit-lockout-prevention.js";
import { ClusterImage } from "../../../../src/controller/metadata/image-implementation.js";
import { replay } from "../../../../src/controller/metadata/replay.js";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import type { BrokerTextName } from "../../../../src/controller/metadata/broker-settings.js";

function limitOf(
  name: BrokerTextName,
  stored: string,
  inFile: { readonly [name: string]: string } = {},
): string | null {
  const record = { kind: "config-changed", type: "broker", name: "", changes: [{ name, value: stored }] } as const;
  const image = replay(ClusterImage.empty, [record], 1n);
  const fixed = {
    has: (one: string) => one in inFile,
    explicit: (one: string) => inFile[one] ?? null,
    text: (one: string) => inFile[one] ?? null,
    given: () => Object.entries(inFile),
  };
  return recoverableLimits(new BrokerSettings(nodeId(1), fixed, () => image)).text(name);
}

test.each(["max.connections", "max.connection.creation.rate"] as const)("a stored %s of 0 is ignored", (name) => {
  expect(limitOf(name, "0")).toBe("2147483647");
  expect(limitOf(name, "+0", { [name]: "7" })).toBe("7");
  expect(limitOf(name, "0", { [name]: "0" })).toBe("0");
  expect(limitOf(name, "1", { [name]: "7" })).toBe("1");
});

test.each(["listener.name.external.max.connections", "max.connections.per.ip"] as const)(
  "a stored %s of 0 applies, unless the broker ignores dynamic limits",
  (name) => {
    expect(limitOf(name, "0", { [name]: "7" })).toBe("0");
    expect(limitOf(name, "0", { [name]: "7", [IGNORE_DYNAMIC]: "true" })).toBe("7");
  },
);
