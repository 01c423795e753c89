/** A flipped bit has raised a follower's compaction mark, so its next truncation empties the log. */
import { expect, test, vi } from "vitest";
import { encodeMark } from "../../../../src/broker/log/compact/compaction-checkpoint.js";
import { COMPACTED } from "../../../../src/broker/log/files/file-names.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { DamagedCluster } from "../damaged-cluster.js";

test("a follower leaves the ISR and the ELR before it discards committed records", async () => {
  const stage = await DamagedCluster.make(5);
  stage.keySeparator = "=";
  const [a = 0, b = 0] = await stage.create(2, [
    ["min.insync.replicas", "2"],
    ["cleanup.policy", "compact"],
  ]);
  await stage.write("x=1", "y=2");
  await stage.stopNode(b, "clean");
  await stage.inSync(1);
  const replicas = () => stage.cluster.node(a).current?.broker?.services.replicas;
  const records = buildBatch([{ key: Buffer.from("z"), value: Buffer.from("uncommitted"), timestamp: 0 }]);
  const options = { acks: 1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;
  await replicas()?.produce([{ ref: { topic: "t", partition: 0 }, records }], options).done;
  await stage.stopNode(a, "clean");
  stage.cluster.node(a).machine.disk.replaceFile(`/data/t-0/${COMPACTED}`, encodeMark(10 ** 15));
  await stage.startNode(b);
  await stage.until("the follower leads", () => stage.partition().leader === b);
  expect(stage.partition().elr).toEqual([a]);

  stage.cluster.node(a).start();
  const replica = () => replicas()?.replica(stage.partition().topicId, 0);
  let wasEligible: boolean | null = null;
  await stage.until("the log is open", () => {
    const log = replica()?.log;
    if (log === undefined) return false;
    const reset = log.parts.state.reset.bind(log.parts.state);
    vi.spyOn(log.parts.state, "reset").mockImplementation((empty) => {
      const { isr, elr } = stage.partition();
      wasEligible = [...isr, ...elr].some((id) => id === a);
      return reset(empty);
    });
    return true;
  });
  await stage.inSync(2);
  expect(wasEligible).toBe(false);
  expect(await stage.read()).toEqual(["0:1", "1:2"]);
  expect(stage.faults).toEqual([]);
  await stage.end();
});
