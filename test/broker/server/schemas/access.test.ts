import { expect, test } from "vitest";
import type { AuditLog } from "../../../../src/broker/server/audit-log.js";
import { neededRight, RegistryAccess } from "../../../../src/broker/server/schemas/access.js";

test.each([
  ["read", "orders-value", "describe topic orders"],
  ["register", "orders-key", "write topic orders"],
  ["delete", "a-key-value", "delete topic a-key"],
  ["configure", "shop.Order", "alter-configs topic shop.Order"],
  ["configure", null, "alter-configs cluster kafka-cluster"],
  ["read", null, ""],
] as const)("to %s %s requires: %s", (action, subject, right) => {
  expect(Object.values(neededRight(action, subject) ?? {}).join(" ")).toBe(right);
});

test("a denied request is logged, but entries filtered from a list are not", async () => {
  const noted: unknown[] = [];
  const audit = { note: (_api: number, request: unknown) => noted.push(request) } as unknown as AuditLog;
  const access = new RegistryAccess({ audit, allows: () => false, allowsAny: () => false });
  const principal = { type: "User", name: "bob" };
  for (const status of [200, 403])
    await access.check({ principal, host: "10.0.0.1" }, (may) =>
      Promise.resolve({ status, body: String(may("read", "orders-value")) }),
    );
  expect(noted).toMatchObject([
    { connection: { principal, remoteHost: "10.0.0.1" }, denied: { operation: "describe", name: "orders" } },
  ]);
});
