/** Adding partitions changes the key-to-partition mapping, which matters only if the topic has records. */
import { expect, test } from "vitest";
import { applyFile } from "../../../src/tools/apply/apply.js";
import { alterAfterAsking } from "../../../src/tools/apply/confirm-topic-change.js";
import { loadClusterFile } from "../../../src/tools/cluster-file/load.js";
import { withClient } from "../../broker/server/client.js";
import { client, cluster, producerOf } from "../../testing/kit/stage.js";

test("adding partitions warns about keys, unless the topic is empty", async () => {
  const kafka = await cluster({ nodes: 1, topics: { used: { partitions: 1 }, fresh: { partitions: 1 } } });
  const { producer } = await producerOf(client(kafka));
  await producer.send({ topic: "used", messages: [{ key: "k", value: "v" }] });
  const expected = [expect.stringContaining("keys of used may map to a different partition")];
  await withClient(kafka, async (admin) => {
    const bytes = Buffer.from("topics: {used: {partitions: 2}, fresh: {partitions: 2}}");
    expect((await applyFile(admin, loadClusterFile("cluster.yaml", { bytes }), { dryRun: true })).notes).toEqual(
      expected,
    );
    const warnings: string[] = [];
    const caution = {
      dryRun: false,
      ask: () => Promise.resolve(true),
      warn: (text: string) => void warnings.push(text),
    };
    for (const topic of ["used", "fresh"]) await alterAfterAsking(admin, topic, { partitions: 2 }, caution);
    expect(warnings).toEqual(expected);
  });
});
