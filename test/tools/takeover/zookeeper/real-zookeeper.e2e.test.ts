/**
 * Apache ZooKeeper takes snapshots under load and is killed. Reading its files must give the tree that ZooKeeper itself
 * restores from them.
 *
 *   TEST_KONTIKI_ZOOKEEPER=all npx vitest run --config test/vitest.config.mts takeover/zookeeper/real-zookeeper
 */
import { expect, test } from "vitest";
import { connectZooKeeper } from "../../../../src/controller/zookeeper/client/client.js";
import type { Change } from "../../../../src/controller/zookeeper/wire/messages.js";
import { startRealZooKeeper } from "../../../../src/testing/lab/apache-zookeeper-launcher.js";
import { readLiveTree } from "../../../../src/tools/takeover/zookeeper/read-live-znodes.js";
import { readStoredTree } from "../../../../src/tools/takeover/zookeeper/rebuild-znodes-from-files.js";
import { find, znode, type ZnodeTree } from "../../../../src/tools/takeover/zookeeper/tree.js";
import { findRealZooKeeper } from "../../../controller/zookeeper/real-zookeeper.js";
import { hostWorldFactory } from "../../../platform/host/world-factory.js";
import { flatten } from "./sample.js";

const linesOf = ({ root }: ZnodeTree) =>
  flatten(find(root ?? znode(), "/k") ?? znode()).map(
    ([path, { data, version, owner }]) => `${path} ${Buffer.from(data).toString()} ${version} ${owner}`,
  );

/** Many of these changes fail, alone or in a multi, because ZooKeeper logs failed changes too. */
function changeOf(n: number): Change {
  const path = `/k/${(n * 7) % 31}${n % 3 === 0 ? "" : `/${n % 11}`}`;
  const data = Buffer.from(String(n));
  if (n % 5 < 2) return { kind: "create", path, data, ephemeral: n % 13 === 1 };
  return n % 5 === 2 ? { kind: "delete", path, version: -1 } : { kind: "setData", path, data, version: -1 };
}

test.runIf(process.env.TEST_KONTIKI_ZOOKEEPER === "all").each([
  { servers: 1, method: "snappy" },
  { servers: 3, method: "" },
])("on request: ZooKeeper's files give the same tree as the server: %j", async ({ servers, method }) => {
  const program = await findRealZooKeeper();
  if ("missing" in program) throw new Error(program.missing);
  const worlds = await hostWorldFactory();
  const world = await worlds.world();
  const folder = `${worlds.root}/zookeeper`;
  const logs = servers === 1 ? [`${folder}/logs`] : [];
  const settings = {
    ...{ snapCount: 100, preAllocSize: 256, tickTime: 2_000, "snapshot.compression.method": method },
    ...Object.fromEntries(logs.map((path) => ["dataLogDir", path])),
  };
  const running = await startRealZooKeeper(world, { program, servers, directory: folder, settings });
  const config = { servers: running.servers.map(({ port }) => ({ host: "127.0.0.1", port })), chroot: "" };
  try {
    for (let round = 0; round < 3; round++) {
      const client = connectZooKeeper(world, { ...config, sessionMs: 40_000, inFlightMax: 50 });
      await client.create("/k", new Uint8Array(0));
      await Promise.all(
        Array.from({ length: 1_500 }, (_, i) => {
          const n = round * 1_501 + i;
          return client.multi(n % 4 === 0 ? [changeOf(n), changeOf(n * 3 + 1)] : [changeOf(n)]);
        }),
      );
      await client.set("/k", Buffer.from("single"));
      if (round === 1) await client.close();
      else client.abandon();
      await running.close();
      const stored = await Promise.all(
        running.servers.map((_, i) => readStoredTree(world, [`${folder}/${i + 1}/data`, ...logs], "")),
      );
      const [newest] = stored.sort((a, b) => Number(b.zxid - a.zxid));
      await Promise.all(running.servers.map((server) => server.start()));
      const live = linesOf(await readLiveTree(world, { ...config, wanted: [["/k", 9]], waitMs: 0 }));
      expect(live.length).toBeGreaterThan(30);
      expect(newest && linesOf(newest)).toEqual(live);
    }
    const names = (await world.disk.list(`${folder}/1/data/version-2`)).map(({ name }) => name);
    expect(names.filter((name) => name.startsWith("snapshot") && name.endsWith(method)).length).toBeGreaterThan(3);
  } finally {
    await running.close();
    await worlds.end();
  }
});
