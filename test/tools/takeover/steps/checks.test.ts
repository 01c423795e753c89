/** The takeover itself finds what a dry run finds in the logs. */
import { beforeAll, expect, test } from "vitest";
import { FIELD_AT } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { initCodecs } from "../../../../src/protocol/records/compression-codecs.js";
import { dryRun } from "../../../../src/tools/takeover/take-over.js";
import { KafkaLog } from "../logs/kafka-log.js";
import { logName } from "../logs/stage.js";
import { ONE, onStage, type TakeoverStage } from "./takeover-stage.js";

beforeAll(initCodecs);

const write = (stage: TakeoverStage, path: string, content: Uint8Array | string) =>
  stage.machine(1).disk.replaceFile(`/data/kafka0/${path}`, Buffer.from(content));

async function expectRejected(stage: TakeoverStage, code: string) {
  const report = await dryRun(stage.sim.world("n1"), stage.setup(1), stage.options(1));
  expect(report.refusals).toMatchObject([{ code }]);
  expect(await stage.takeOver()).toEqual([[code]]);
  expect(stage.ownPaths(1)).toEqual([]);
}

test("a takeover rejects a corrupt batch header in the middle of a closed segment", () =>
  onStage(ONE, async (stage) => {
    const log = new KafkaLog();
    for (let i = 0; i < 80; i++) log.send(-1n, 1_000, stage.machine(1).clock.wallMs(0));
    const files = log.stop();
    const segment = files[logName(0)] as Uint8Array;
    segment[segment.length / 2 + FIELD_AT.magic] = 7;
    for (const [name, content] of Object.entries(files))
      if (name.startsWith("t-0/") && content !== null) write(stage, name.replace("t-0", "orders-0"), content);
    await stage.removeKafkaFile(1, "orders-0/00000000000000000002.log");
    await expectRejected(stage, "damaged-log");
  }));

test("a takeover stops at registry features that Kontiki does not support, unless they are accepted", () =>
  onStage(ONE, async (stage) => {
    stage.writeKafka(1, { hasSchemas: true });
    const register = (subject: string) => {
      const key = Buffer.from(JSON.stringify({ keytype: "SCHEMA", subject, version: 1 }));
      const value = Buffer.from(JSON.stringify({ subject, version: 1, id: 1, schema: '"string"' }));
      const batch = buildBatch([{ key, value, timestamp: stage.machine(1).clock.wallMs(0) }], { leaderEpoch: 0 });
      write(stage, "_schemas-0/00000000000000000000.log", batch);
    };
    register("orders-value");
    expect((await dryRun(stage.sim.world("n1"), stage.setup(1), stage.options(1))).refusals).toEqual([]);
    register(":.staging:orders-value");
    await expectRejected(stage, "unserved-schemas");
    expect(await stage.takeOver([1], { acceptLoss: ["schemas:_schemas"] })).toEqual(["taken-over"]);
  }));
