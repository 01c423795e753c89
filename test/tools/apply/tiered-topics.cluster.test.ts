import { expect, test } from "vitest";
import { applyFile } from "../../../src/tools/apply/apply.js";
import { alterAfterAsking } from "../../../src/tools/apply/confirm-topic-change.js";
import { loadClusterFile } from "../../../src/tools/cluster-file/load.js";
import { withClient } from "../../broker/server/client.js";
import { valuesOf } from "../../testing/kit/stage.js";
import { HISTORY, tiered, withHistory } from "../../testing/kit/tiered-stage.js";

const refused = (text: string) => ({
  outcome: "refused",
  problems: [{ message: expect.stringContaining(text) as string }],
});

test("changes that delete records in the bucket need consent, and a lower local retention does not", async () => {
  const { kafka } = await withHistory(tiered({ "remote.log.delete.on.disable": true }));
  await kafka.failBucket({ outage: "fail" });
  await withClient(kafka, async (admin) => {
    const apply = (config: string) =>
      applyFile(
        admin,
        loadClusterFile("cluster.yaml", { bytes: Buffer.from(`topics: {orders: {config: {${config}}}}`) }),
        { dryRun: false },
      );
    const loss = "deletes the records in the bucket: up to 4";
    for (const value of ["false", "default"])
      expect(await apply(`remote.storage.enable: ${value}`)).toMatchObject(refused(loss));
    expect(await apply("retention.bytes: 10")).toMatchObject(refused("deletes records: a partition holds"));
    await apply("remote.storage.enable: true, local.retention.ms: 1s, local.retention.bytes: 1KiB");
    expect(await kafka.settings("orders")).toMatchObject({ "local.retention.ms": "1000" });
    expect(await valuesOf(kafka)).toEqual(HISTORY);

    const questions: string[] = [];
    const caution = { dryRun: false, ask: async (question: string) => questions.push(question) > 0 };
    await alterAfterAsking(admin, "orders", { removeConfig: ["remote.storage.enable"] }, caution);
    expect(questions).toEqual([expect.stringContaining(loss)]);
    expect(await valuesOf(kafka)).toEqual([]);
  });
});
