/**
 * If a client is told that an already stored batch is invalid, it reports a false failure, or splits the batch and
 * writes duplicates. The topic's validation rules must therefore not apply to a retry.
 */
import { expect, test } from "vitest";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { T0, TieredStage } from "../tier/tiered-stage.js";

const UNTIERED = { "remote.storage.enable": "false" };
const OPTIONS = { acks: -1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;

function batchOf(stage: TieredStage, sequence: number, codec: "none" | "gzip" = "none"): Uint8Array {
  const value = Buffer.from(Array.from({ length: 900 }, (_, i) => (i * i) % 251));
  const record = { key: null, value, timestamp: stage.wallMs };
  return buildBatch([record, record], { codec, producer: { id: 7n, epoch: 0, sequence } });
}

/** @returns the base offset, or the error */
async function send(stage: TieredStage, batch: Uint8Array): Promise<number | string | undefined> {
  const [outcome] = await stage.services().replicas.produce([{ ref: T0, records: Buffer.from(batch) }], OPTIONS).done;
  return outcome?.error === "NONE" ? outcome.baseOffset : outcome?.error;
}

test.each([
  ["max.message.bytes", "100", "none", "MESSAGE_TOO_LARGE"],
  ["max.message.bytes", "100", "gzip", "MESSAGE_TOO_LARGE"],
  ["internal.segment.bytes", "1100", "none", "RECORD_LIST_TOO_LARGE"],
  ["message.timestamp.before.max.ms", "1000", "none", "INVALID_TIMESTAMP"],
  ["cleanup.policy", "compact", "none", "INVALID_RECORD"],
] as const)("after %s=%s, a retry (%s) gets its offset, and a new batch %s", async (name, value, codec, error) => {
  const stage = await TieredStage.make(UNTIERED, [1]);
  await stage.write(1);
  const [stored, next] = [batchOf(stage, 0, codec), batchOf(stage, 2, codec)];
  expect(await send(stage, stored)).toBe(1);
  await stage.alter({ [name]: value });
  await stage.sim.sleep(2_000);
  expect([await send(stage, stored), await send(stage, next), stage.replica().log.end]).toEqual([1, error, 3]);
});

test("a corrupt batch is not mistaken for a retry", async () => {
  const stage = await TieredStage.make(UNTIERED, [1]);
  const stored = batchOf(stage, 0);
  expect(await send(stage, stored)).toBe(0);
  const corrupt = Buffer.from(stored).fill(1, 100, 110);
  expect(await send(stage, corrupt)).toBe("CORRUPT_MESSAGE");
  await stage.alter({ "max.message.bytes": "100" });
  await stage.sim.sleep(2_000);
  expect(await send(stage, corrupt)).toBe("MESSAGE_TOO_LARGE");
});
