/** A copy into a cluster that is short of disk space. */
import { randomBytes } from "node:crypto";
import { describe, expect, test } from "vitest";
import { bytesLeft } from "../../../src/tools/copy/size-estimate.js";
import { DiskSpaceGate, Stopped } from "../../../src/tools/copy/disk-space-gate.js";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.js";
import {
  DescribeLogDirsRequest,
  DescribeLogDirsResponse,
} from "../../../src/protocol/wire/messages/35-describe-log-dirs.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../../src/protocol/wire/messages/44-incremental-alter-configs.js";
import type { TestCluster } from "../../../src/testing.js";
import { withClient } from "../../broker/server/client.js";
import { client, cluster, producerOf, until } from "../../testing/kit/stage.js";
import { bounds, copied, cutAt, disguise, expectEqual, follow, refusalOf } from "./stage.js";

const PRESSURE = "kontiki.retention.under.pressure";
const MIB = 2 ** 20;

async function fill(kafka: TestCluster, topic: string, mebibytes: number): Promise<void> {
  const { send } = await producerOf(client(kafka));
  for (let i = 0; i < 2 * mebibytes; i++) await send([randomBytes(MIB / 4).toString("hex")], { topic });
}

/** A test broker's disk has 1 GiB: with 47 % it is near its reserve after 1.3 MiB, with 50 % always. */
const reserve = (kafka: TestCluster, percent: number) =>
  withClient(kafka, (one) =>
    one.ask(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
      resources: [
        {
          resourceType: 4,
          resourceName: "",
          configs: [{ name: "kontiki.disk.reserve.percent", configOperation: 0, value: String(percent) }],
        },
      ],
    }),
  );

/**
 * The source has 3 MiB, and the target has less free space. With keep, the target's responses are altered as if other
 * files filled its disk.
 */
async function stage(pressure: string) {
  const settings = { [PRESSURE]: pressure };
  const both = { source: await cluster(), target: await cluster({ topics: { quiet: {} }, settings }) };
  await fill(both.source, "orders", 3);
  await fill(both.target, "quiet", 0.5);
  let isShort = pressure === "keep";
  disguise(both.target)(DescribeLogDirsRequest, DescribeLogDirsResponse, (answer) => ({
    ...answer,
    results: answer.results.map((one) => ({
      ...one,
      usableBytes: one.usableBytes - (isShort ? one.totalBytes - (one.reserveBytes * 9n) / 8n - BigInt(3 * MIB) : 0n),
    })),
  }));
  if (pressure === "delete") await reserve(both.target, 47);
  return { ...both, makeRoom: () => ((isShort = false), reserve(both.target, 5)) };
}

describe.each([
  ["keep", "it reaches its reserve;"],
  ["delete", "records are deleted early to free space \\(orders, quiet"],
])("with %s", (pressure, limit) => {
  const named = `disk \\S+ of broker 1 has .* left before (${limit})`;

  test("a copy that does not fit is rejected before any topic is created, even in a dry run", async () => {
    const both = await stage(pressure);
    const dry = await copied(both, { dryRun: true });
    expect(dry).toMatchObject({ exitCode: 1, data: { room: "short", topics: [{ exists: false, behind: 6 }] } });
    const refusal = await refusalOf(copied(both, { final: true }));
    expect(refusal).toMatch(new RegExp(`^nothing was copied: not enough disk space for 3 MiB: ${named}`));
    const listed = await follow(refusal);
    expect(listed).toMatch(/quiet .*512 KiB/);
    expect(listed).not.toContain("orders");

    await both.makeRoom();
    await until(async () =>
      expect((await copied(both, { dryRun: true })).text).toMatch(
        /orders +1 +new +6 +3 MiB.*the target has enough disk space$/s,
      ),
    );
    expect((await copied(both, { final: true })).exitCode).toBe(0);
  });

  test("without the size check, a copy waits, names the disk, can be stopped, and resumes when space is free", async () => {
    const both = await stage(pressure);
    const waits = (warnings: readonly string[]) =>
      warnings.some((one) => new RegExp(`^waiting for disk space: .*${named}`).test(one));
    const [first, second]: [string[], string[]] = [[], []];
    const stopped = copied(both, { sizeCheck: false, isStopped: () => waits(first) }, first);
    await expect(stopped).rejects.toThrow("stopped while waiting for disk space");

    const copying = copied(both, { sizeCheck: false, final: true }, second);
    await until(() => expect(waits(second)).toBe(true));
    expect(await bounds(both.target)).toEqual([{ start: 0, end: 0 }]);
    await both.makeRoom();
    expect(await copying).toMatchObject({ exitCode: 0, warnings: { length: 1 } });
    expect(await expectEqual(both)).toHaveLength(6);
    expect(await bounds(both.target, "quiet")).toEqual([{ start: 0, end: 1 }]);
  });
});

test("a copy counts its in-flight bytes against free disk space, and can be stopped while it waits", async () => {
  const { target } = await stage("keep");
  await withClient(target, async (one) => {
    const [side, warnings] = [new ClusterClient(one), [] as string[]];
    const gate = new DiskSpaceGate(side, { warn: (text) => warnings.push(text), isStopped: () => warnings.length > 0 });
    const where = { topic: "quiet", partition: 0 };
    expect(await gate.admit(where, MIB)).toBeTypeOf("function");
    await expect(gate.pass(where, 1.6 * MIB, () => Promise.resolve())).rejects.toThrow(Stopped);
    expect(warnings).toEqual([expect.stringMatching(/^waiting for disk space: .* of broker 1/)]);
    side.close();
  });
});

test("a copy is not complete if the target deletes copied records under disk pressure", async () => {
  const both = { source: await cluster(), target: await cluster({ topics: {}, settings: { [PRESSURE]: "delete" } }) };
  await fill(both.source, "orders", 0.5);
  expect((await copied(both, { final: true })).exitCode).toBe(0);
  await reserve(both.target, 50);
  await until(async () =>
    expect((await copied(both, { final: true })).text).toMatch(
      /not complete.*deleting records because a disk is almost full.*: orders$/s,
    ),
  );
});

test("a copy is not complete if a topic that it created starts at a later offset than the source", async () => {
  const both = { source: await cluster(), target: await cluster({ topics: {} }) };
  await (await producerOf(client(both.source))).send(["a", "b", "c"]);
  await copied(both);
  await cutAt(both.target, [2]);
  expect(await copied(both, { final: true })).toMatchObject({
    exitCode: 1,
    data: { topics: [{ partitions: [{ start: 2, sourceStart: 0 }] }] },
  });
  expect((await copied(both, { final: true, skipMissing: true })).text).toMatch(/; 2 offsets skipped$/);
});

test("a copy is complete, with a note, if the missing records are beyond the source's retention", async () => {
  const both = { source: await cluster(), target: await cluster({ topics: {} }) };
  const messages = [{ value: "expired", timestamp: "1000" }, { value: "a" }, { value: "b" }];
  await (await producerOf(client(both.source))).producer.send({ topic: "orders", messages });
  await copied(both);
  await cutAt(both.target, [1]);
  expect(await copied(both, { final: true })).toMatchObject({
    exitCode: 0,
    text: expect.stringMatching(/beyond the source's retention .* orders-0$/) as string,
  });
  await cutAt(both.target, [2]);
  expect((await copied(both, { final: true })).exitCode).toBe(1);
});

test("the remaining bytes are estimated in proportion to the remaining offsets", () => {
  const source = { start: 100, end: 200, bytes: 1_000 };
  expect([0, 100, 150, 200, 300].map((end) => bytesLeft(source, end))).toEqual([1_000, 1_000, 500, 0, 0]);
});
