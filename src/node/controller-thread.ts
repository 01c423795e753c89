/**
 * Runs the controller in its own thread, because a delayed heartbeat could trigger an election. The node's gRPC hub
 * also runs here.
 */
import "../platform/host/process/launch.js";
import type { ShutdownTimeouts } from "../controller/coordination/shutdown/shutdown-request.js";
import type { EarlierData } from "../platform/base/earlier-data.js";
import { openLog, type LogLevel } from "../platform/host/logging/logger.js";
import { observeThread } from "../platform/host/metrics/process-metrics.js";
import { RpcHub } from "../platform/host/rpc/rpc-hub.js";
import { threadSide, type ThreadSide } from "../platform/host/threads/thread.js";
import { makeWorld } from "../platform/host/create-real-world.js";
import { pathBeside } from "../platform/host/process/args-env-stdio.js";
import { watchStalls } from "../platform/host/process/event-loop-stall-monitor.js";
import { keepYoungHeapSmall } from "../platform/host/process/shrink-young-generation.js";
import { nodeConfig } from "./config.js";
import { startController } from "./controller-role.js";
import { withControllerCertificates } from "./security/collect-certificate-status.js";
import { UntrustedPeerLog } from "./security/untrusted-peer-log.js";
import { LoneVoter } from "./lone-voter.js";
import { serveReport } from "./describe-metrics-collector.js";
import { Settings } from "./settings.js";
import { missingVote } from "./vote-readiness.js";
import { whereClientsConnect, WrongPortWarnings } from "./wrong-port-warnings.js";

export interface ControllerThreadData {
  readonly given: readonly (readonly [string, string])[];
  readonly level: LogLevel;
  readonly earlierData?: EarlierData | null;
}

/** The response to `status`. */
export interface ControllerStatus {
  readonly leader: number | null;
  /** A sentence that explains why there is no leader. */
  readonly awaits: string | null;
  /** How long this controller has lagged behind the leader's commit index. */
  readonly behindMs?: number;
  /** True if there is no leader because the other voters are not running (see lone-voter.ts). */
  readonly waitsInVain?: boolean;
}

async function run(side: ThreadSide): Promise<void> {
  const { given, level, earlierData = null } = side.data as ControllerThreadData; // passed by run-node.ts
  const config = { ...nodeConfig(new Settings(new Map(given))), earlierData };
  const own = config.controllerAt(config.nodeId);
  if (config.controllerListener === null || own === null) throw new Error("a controller has a listener");
  keepYoungHeapSmall();
  const log = openLog({ level });
  const untrusted = new UntrustedPeerLog();
  let wrongPort: WrongPortWarnings | null = null;
  const hub = await RpcHub.start({
    listen: config.controllerListener,
    self: { host: own.host, port: own.port },
    security: untrusted.watching(config.nodeSecurity),
    onStranger: (host, opening) => wrongPort?.note(host, opening),
    // Probably a single-node cluster, which can use in-process RPC.
    ...(config.roles.broker && config.voters.length === 1 ? { neighbours: new Map() } : {}),
  });
  side.beforeEnd(() => hub.close());
  const world = makeWorld({
    awaitsDescriptors: true,
    root: config.metadataDirectory,
    syncClass: "raft",
    rpc: hub,
    log,
    logFields: { node: config.nodeId, role: "controller" },
    meterLabels: { role: "controller" },
    jobs: { module: pathBeside(__dirname, "thread-jobs.js") },
    onHalt: (halt) => {
      log.flush();
      side.send({ halted: halt.reason, fault: halt.cause !== undefined });
    },
  });
  if (config.nodeSecurity !== null) untrusted.logTo(world);
  const role = await withControllerCertificates(world, config, startController);
  wrongPort = new WrongPortWarnings(world.clock, world.logger, "the controller port", () =>
    whereClientsConnect(role.inspect().image, config),
  );
  hub.attach(side.rpcPort); // the broker's RPC streams were queued until now
  watchStalls(world, "controller");
  if (config.http !== null) observeThread(world.meter, "controller");
  if (!config.roles.broker) serveReport(world, config.rack);
  side.handle("metrics", () => world.metrics());
  const lone = new LoneVoter(world);
  side.handle("status", async (): Promise<ControllerStatus> => {
    const { leader, awaits, behindMs = Infinity, electorate } = role.quorum.status();
    return { leader, awaits, behindMs, waitsInVain: electorate !== undefined && (await lone.check(electorate)) };
  });
  side.handle("missing-vote", () => missingVote(role.quorum.status()));
  side.handle("leave", (timeouts) => role.shutdown.leave(timeouts as ShutdownTimeouts));
  side.handle("stay", () => role.shutdown.stay());
  side.handle("standing", () => role.shutdown.standing);
  side.handle("may-stop", (deadlineMs) => role.shutdown.ask(deadlineMs as number));
  side.handle("hand-over", () => role.quorum.status().voters.length < 2 || role.quorum.transferLeadership());
  side.handle("close", async () => {
    await role.close();
    hub.close();
    log.flush();
  });
  side.ready({ port: hub.port });
}

const side = threadSide();
if (side !== null) run(side).catch((error: unknown) => side.failed(error));
