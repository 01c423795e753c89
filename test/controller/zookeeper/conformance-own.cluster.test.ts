/** Runs the same conformance suite against Kontiki's ZooKeeper server as against Apache ZooKeeper. */
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { startZooKeeperServer } from "../../../src/controller/zookeeper/server/server.js";
import { conformance } from "./conformance.js";

const TICK_MS = 500;

conformance("a server of ours", async (making) => {
  const id = nodeId(1);
  const server = await startZooKeeperServer(await making.world(), {
    listen: { host: "127.0.0.1", port: 0 },
    tickMs: TICK_MS,
    // No other server connects to this address.
    quorum: { nodeId: id, directory: "zookeeper", peers: [{ id, host: "127.0.0.1", port: 1 }] },
  });
  await server.serving();
  return { servers: [server], tickMs: TICK_MS, stop: () => server.close() };
});
