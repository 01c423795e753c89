/** The Node implementation of the World, with temporary directories. */
import * as fs from "node:fs";
import * as os from "node:os";
import * as path from "node:path";
import type { SyncClass } from "../../../src/platform/host/disk/io-scheduler.js";
import { type LogSink, openLog } from "../../../src/platform/host/logging/logger.js";
import type { NetworkOptions } from "../../../src/platform/host/network/network.js";
import type { Jobs } from "../../../src/platform/host/threads/worker-job-pool.js";
import type { Carrier } from "../../../src/platform/world/carrier-rpc.js";
import { RpcHub } from "../../../src/platform/host/rpc/rpc-hub.js";
import { type HostWorld, makeWorld } from "../../../src/platform/host/create-real-world.js";
import type { Halt } from "../../../src/platform/world/halt-guard.js";
import type { MakeWorldFactory, WorldFactory } from "../conformance/world-factory.js";

export interface HostWorldFactory extends WorldFactory {
  world(options?: { readonly disk?: string; readonly rpc?: Carrier }): Promise<HostWorld>;
  readonly lines: string[];
  readonly halts: Halt[];
  readonly root: string;
}

export interface HostMakingOptions {
  readonly network?: NetworkOptions;
  readonly jobs?: Jobs;
  readonly syncClass?: SyncClass;
}

export async function hostWorldFactory(options: HostMakingOptions = {}): Promise<HostWorldFactory> {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "kontiki-host-"));
  const hub = await RpcHub.start({ listen: null });
  const worlds: HostWorld[] = [];
  const lines: string[] = [];
  const halts: Halt[] = [];
  const log: LogSink = openLog({ level: "debug", write: (line) => lines.push(line) });
  return {
    lines,
    halts,
    root,
    world({ disk = `disk-${worlds.length}`, rpc = hub } = {}) {
      const folder = path.join(root, disk);
      fs.mkdirSync(folder, { recursive: true });
      const { network, jobs, syncClass = "data" } = options;
      const world = makeWorld({
        root: folder,
        syncClass,
        rpc,
        log,
        logFields: { node: worlds.length },
        meterLabels: { role: "test" },
        ...(network === undefined ? {} : { network }),
        ...(jobs === undefined ? {} : { jobs }),
        onHalt: (halt) => halts.push(halt),
      });
      worlds.push(world);
      return Promise.resolve(world);
    },
    run: (work) => work(),
    async end() {
      for (const world of worlds) world.halt("the test is over");
      hub.close();
      await new Promise((resolve) => setImmediate(resolve));
      fs.rmSync(root, { recursive: true, force: true, maxRetries: 3 });
    },
  };
}

export const makeHost: MakeWorldFactory = () => hostWorldFactory();
