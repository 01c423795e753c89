/** Keys that the source deletes while no copy is running. */
import { expect, test } from "vitest";
import type { RecordView } from "../../../src/protocol/records/record-reader.js";
import { countStaleKeys } from "../../../src/tools/copy/stale-keys.js";
import { client, cluster, connected, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { copied } from "./stage.js";

const config = {
  "cleanup.policy": "compact",
  "segment.ms": 1_000,
  "min.cleanable.dirty.ratio": 0,
  "delete.retention.ms": 0,
};

test.each([
  ["deleted", null, 1],
  ["overwritten", "new", 0],
])(
  "a final copy after the source has %s a key and compacted the log fails only for a stale key",
  async (_, value, code) => {
    const both = { source: await cluster({ topics: { orders: { config } } }), target: await cluster({ topics: {} }) };
    const { producer } = await producerOf(client(both.source));
    const put = (key: string, value: string | null, laterMs: number) =>
      producer.send({ topic: "orders", messages: [{ key, value, timestamp: String(Date.now() + laterMs) }] });
    await put("ada", "old", 0);
    await copied(both);
    await put("ada", value, 2_000);
    await put("bob", "late", 4_000);
    const remaining = value === null ? ["late"] : [value, "late"];
    await until(async () => {
      await both.source.advance("1m");
      expect(await valuesOf(both.source)).toEqual(remaining);
    });
    for (let run = 0; run < 2; run++) {
      const { exitCode, text } = await copied(both, { final: true });
      expect([exitCode, text.includes("orders-0 (1 key)")]).toEqual([code, code === 1]);
    }
    await (await connected(client(both.target).admin())).deleteTopics({ topics: ["orders"] });
    await until(async () => expect((await copied(both, { final: true })).exitCode).toBe(0));
    expect(await valuesOf(both.target)).toEqual(remaining);
  },
);

test.each([7, 99, 100, 101])("100 changed keys are compared with memory for %i", async (keysMax) => {
  const record = (offset: number) => ({ offset, key: Buffer.from(`k${offset % 100}`), value: Buffer.from("v") });
  async function* records(from: number, to: number) {
    for (let offset = from; offset < to; offset++) yield await Promise.resolve(record(offset) as unknown as RecordView);
  }
  expect(await countStaleKeys({ source: () => records(100, 170), target: () => records(0, 100) }, keysMax)).toBe(30);
});
