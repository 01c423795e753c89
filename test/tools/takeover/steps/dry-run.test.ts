import { beforeAll, expect, test } from "vitest";
import { initCodecs } from "../../../../src/protocol/records/compression-codecs.js";
import { dryRun } from "../../../../src/tools/takeover/take-over.js";
import type { TakeoverReport } from "../../../../src/tools/takeover/types.js";
import { ONE, onStage } from "./takeover-stage.js";

beforeAll(initCodecs);

const codesOf = ({ refusals }: TakeoverReport) => refusals.map(({ code }) => code);

test("a partition that a running Kafka creates during the dry run does not indicate stale metadata", () =>
  onStage(ONE, async (stage) => {
    const [world, setup] = [stage.sim.world("n1"), stage.setup(1)];
    stage.machine(1).disk.replaceFile(`${setup.metadata.from}/.lock`, Buffer.of());
    Object.assign(world.disk, { isLocked: () => Promise.resolve(true) });
    const changes = [{ replicas: [[1], [1], [1], [1]] }];
    const onProgress = () => changes.splice(0).forEach((change) => stage.writeKafka(1, change));
    const report = await dryRun(world, setup, { ...stage.options(1), onProgress });
    expect(codesOf(report)).toEqual(["kafka-running"]);
    expect(report.notes).toContainEqual(expect.stringMatching(/not verified.*orders/));
  }));

test("records that expire during a long dry run do not count as lost", () =>
  onStage(ONE, async (stage) => {
    const [world, setup] = [stage.sim.world("n1"), stage.setup(1)];
    const { "log.retention.hours": _, ...settings } = setup.kafkaSettings;
    const writtenMs = world.clock.wallMs();
    let hours = 167;
    Object.assign(world.clock, { wallMs: () => writtenMs + hours * 3_600_000 });
    const options = { ...stage.options(1), nodeSettings: settings, onProgress: () => void (hours = 171) };
    const codes = async () => codesOf(await dryRun(world, { ...setup, kafkaSettings: settings }, options));
    expect([await codes(), await codes()]).toEqual([[], ["retention-not-given"]]);
  }));

test("log directories on one file system share its free space", () =>
  onStage(ONE, async (stage) => {
    const world = stage.sim.world("n1");
    const codes = async (deviceOf: (path: string) => Promise<string>) => {
      Object.assign(world.disk, { deviceOf, space: () => Promise.resolve({ freeBytes: 90_000, totalBytes: 1e6 }) });
      return codesOf(await dryRun(world, stage.setup(1), stage.options(1)));
    };
    expect(await codes((path) => Promise.resolve(path))).toEqual([]);
    expect(await codes(() => Promise.resolve("same"))).toEqual(["no-room"]);
  }));
