/** The memory of a backup and of a restore grows with the batches in a data file, not only with its bytes. */
import { expect, test } from "vitest";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { readManifest } from "../../../src/tools/backup/catalog.js";
import { CHUNK_BATCHES_MAX } from "../../../src/tools/backup/log-backup.js";
import { appendCopied } from "../../../src/tools/copy/fetch-and-append-requests.js";
import { withClient } from "../../broker/server/client.js";
import { bounds } from "../copy/stage.js";
import { backedUp, emptyCluster, restored, stage } from "./stage.js";

test("a data file holds a limited number of batches", async () => {
  const { source, store } = await stage();
  const [end, record] = [CHUNK_BATCHES_MAX + 1, { key: null, value: null, timestamp: Date.now() }];
  const records = Buffer.concat(Array.from({ length: end }, (_, baseOffset) => buildBatch([record], { baseOffset })));
  await withClient(source, async (client) => {
    const { topics } = await client.metadata(["orders"]);
    await appendCopied(
      client,
      topics.map(({ topicId }) => ({ topic: "orders", topicId, partition: 0, records })),
    );
  });
  const { logs } = await readManifest(store, (await backedUp(source, store)).data.id);
  expect(logs.flatMap(({ chunks }) => chunks.map((chunk) => chunk.records))).toEqual([CHUNK_BATCHES_MAX, 1]);

  const target = await emptyCluster();
  await restored(target, store);
  expect(await bounds(target)).toEqual([{ start: 0, end }]);
});
