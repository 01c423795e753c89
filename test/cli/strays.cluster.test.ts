/** A replica that is not in the metadata is set aside, never deleted, and status shows where it is. */
import { mkdtemp, mkdir, rm, writeFile, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startCluster } from "../../src/node/in-process-cluster.js";
import { createTopic } from "../../src/tools/cluster/topics.js";
import { status } from "../../src/tools/cluster/status.js";
import { withClient } from "../broker/server/client.js";
import { expectVerdictOfStatus } from "../tools/console-views/stage.js";

test("status names a directory that was set aside", async () => {
  const data = await mkdtemp(join(tmpdir(), "kontiki-strays-"));
  try {
    const first = await startCluster({ data });
    await withClient(first, (client) => createTopic(client, "known", { partitions: 1, replicas: 1, configs: [] }));
    await first.close();
    const ghost = join(data, "node-1", "ghost-0");
    await mkdir(ghost);
    await writeFile(join(ghost, "partition.metadata"), "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAg");
    await writeFile(join(ghost, "00000000000000000000.log"), "");

    const second = await startCluster({ data });
    try {
      const shown = await withClient(second, (client) => status(client));
      const name = /ghost-0\.[0-9a-f]{32}-stray/.exec(shown.text)?.[0];
      expect(name, shown.text).toBeDefined();
      expect(await readFile(join(data, "node-1", name ?? "", "partition.metadata"), "utf8")).toContain(
        "AAAAAAAAAAAAAAAAAAAAAg",
      );
      expect(shown.text).not.toContain("known-0");
      await withClient(second, expectVerdictOfStatus);
    } finally {
      await second.close();
    }
  } finally {
    await rm(data, { recursive: true, force: true });
  }
});
