/**
 * A benchmark variant of the controller thread that reloads all metadata when elected, to simulate the cost of having
 * no hot standby. The loaded image equals the one that it already has.
 */
import "../../../platform/host/process/launch.js";
import { nodeConfig } from "../../../node/config.js";
import { startController } from "../../../node/controller-role.js";
import type { ControllerThreadData } from "../../../node/controller-thread.js";
import { Settings } from "../../../node/settings.js";
import { openLog } from "../../../platform/host/logging/logger.js";
import { RpcHub } from "../../../platform/host/rpc/rpc-hub.js";
import { threadSide, type ThreadSide } from "../../../platform/host/threads/thread.js";
import { makeWorld } from "../../../platform/host/create-real-world.js";
import type { ClusterImage } from "../../../controller/metadata/image-implementation.js";
import { snapshotBlocks, SnapshotLoader } from "../../../controller/metadata/snapshot.js";

async function run(side: ThreadSide): Promise<void> {
  const { given, level } = side.data as ControllerThreadData; // passed by metadata-process.ts
  const config = nodeConfig(new Settings(new Map(given)));
  const own = config.controllerAt(config.nodeId);
  if (config.controllerListener === null || own === null) throw new Error("a controller has a listener");
  const log = openLog({ level });
  const hub = await RpcHub.start({ listen: config.controllerListener, self: { host: own.host, port: own.port } });
  const world = makeWorld({
    root: config.metadataDirectory,
    syncClass: "raft",
    rpc: hub,
    log,
    logFields: { node: config.nodeId, role: "controller" },
    meterLabels: { role: "controller" },
    onHalt: ({ reason, cause }) => side.send({ halted: reason, fault: cause !== undefined }),
  });
  await startController(world, config, (machine) => ({
    apply: (entry) => machine.apply(entry),
    snapshot: () => machine.snapshot(),
    restore: (point, blocks) => machine.restore(point, blocks),
    leadership: (change) => {
      if (change.ready && !machine.standing.ready) {
        const { partitionCount } = loaded(machine.image);
        world.logger.info({ partitions: partitionCount }, "cold standby: metadata loaded after the election");
      }
      machine.leadership(change);
    },
  }));
  hub.attach(side.rpcPort);
  side.handle("metrics", () => Promise.resolve(world.metrics()));
  side.ready({ port: hub.port });
}

function loaded(image: ClusterImage): ClusterImage {
  const loader = new SnapshotLoader();
  for (const block of snapshotBlocks(image)) loader.add(block);
  return loader.finish();
}

const side = threadSide();
if (side !== null) run(side).catch((error: unknown) => side.failed(error));
