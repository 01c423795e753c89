/** Automatic topic creation. */
import { expect, test } from "vitest";
import { AutoTopicCreation } from "../../../src/broker/server/auto-topic-creation.js";
import type { BrokerSettings } from "../../../src/broker/server/broker-settings.js";
import type { AdminResult } from "../../../src/controller/coordination/admin-command-types.js";
import type { Coordination } from "../../../src/controller/coordination/broker-facing-interface.js";
import type { World } from "../../../src/platform/world/world.js";

test("an auto-creation failure is logged once despite retries, and a replication factor error once for all topics", async () => {
  const lines: unknown[] = [];
  const asked: Promise<unknown>[] = [];
  const world = {
    logger: { warn: (fields: object) => void lines.push(fields) },
    own: (promise: Promise<unknown>) => void asked.push(promise),
  } as unknown as World;
  let refusal: Pick<AdminResult, "error" | "message"> = {
    error: "INVALID_REPLICATION_FACTOR",
    message: "1 broker is alive",
  };
  const coordination = {
    admin: ({ topics }: { readonly topics: readonly { readonly name: string }[] }) =>
      Promise.resolve({ error: null, message: null, results: topics.map(({ name }) => ({ name, ...refusal })) }),
  } as unknown as Coordination;
  const topics = new AutoTopicCreation(world, coordination, { flag: () => true } as unknown as BrokerSettings);
  const ask = async (...names: string[]) => {
    topics.create(names);
    await Promise.all(asked);
    return lines.splice(0);
  };

  expect(await ask("a", "b")).toEqual([
    { topic: "a", error: "INVALID_REPLICATION_FACTOR", detail: "1 broker is alive" },
  ]);
  expect(["a", "c"].map((name) => topics.isExpected(name))).toEqual([false, true]);
  expect([await ask("a"), await ask("c")]).toEqual([[], []]);
  refusal = { error: "INVALID_REPLICATION_FACTOR", message: "2 brokers are alive" };
  expect(await ask("a")).toMatchObject([{ detail: "2 brokers are alive" }]);
  refusal = { error: "INVALID_TOPIC_EXCEPTION", message: "a.b collides with a_b" };
  expect(await ask("a.b")).toEqual([
    { topic: "a.b", error: "INVALID_TOPIC_EXCEPTION", detail: "a.b collides with a_b" },
  ]);
  expect(await ask("a.b", "a.c")).toMatchObject([{ topic: "a.c" }]);
});
