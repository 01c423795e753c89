/**
 * The roles of one process: the broker on the main thread, the controller on its own thread, the HTTP server for
 * metrics and health, the console, and the schema registry's listener.
 */
import { MOVE_MS } from "../controller/coordination/shutdown/shutdown-request.js";
import type { HttpServer } from "../platform/host/http/metrics-health-server.js";
import { isInContainer } from "../platform/host/network/connection-origin.js";
import { openLog, type LogLevel } from "../platform/host/logging/logger.js";
import {
  pathBeside,
  deadline,
  exit,
  onNpmGone,
  onParentGone,
  onStopSignal,
  onUncaughtError,
  sendToParent,
  uptimeMs,
} from "../platform/host/process/args-env-stdio.js";
import { PortCarrier } from "../platform/host/rpc/port-carrier.js";
import type { OnStranger } from "../platform/host/rpc/grpc-connection-acceptor.js";
import type { RpcHub } from "../platform/host/rpc/rpc-hub.js";
import type { RpcSecurity } from "../platform/host/rpc/mutual-tls-authentication.js";
import type { RoleThread } from "../platform/host/threads/thread.js";
import { runtimeVersion } from "../platform/host/process/benchmark-machine-specs.js";
import { releaseToUse } from "../platform/host/process/vulnerable-nodejs-versions.js";
import { makeWorld, type HostWorld } from "../platform/host/create-real-world.js";
import { trimMallocHeaps } from "../platform/host/process/malloc-trim.js";
import { watchStalls } from "../platform/host/process/event-loop-stall-monitor.js";
import { keepYoungHeapSmall } from "../platform/host/process/shrink-young-generation.js";
import { preventDeadlockAtExit } from "../platform/host/libc-loader.js";
import { addressText } from "../platform/world/host-port-format.js";
import type { Logger } from "../platform/world/logger.js";
import { authenticatesClients, unauthenticatedListeners } from "../protocol/security/unauthenticated-listeners.js";
import type { BrokerTextName } from "../controller/metadata/broker-settings.js";
import type { BrokerRole } from "./broker-role.js";
import { CatchUpReadiness, fetchedOffsets } from "./catch-up-readiness.js";
import type { ConsoleConfig } from "./console/config.js";
import { serveRoutes, type NodeView } from "./serve-routes.js";
import { keptKafkaFiles } from "./detect-kafka-data.js";
import { recordDirectory } from "./emptied-directory.js";
import { logMemoryLimit } from "./memory-limit.js";
import { nodeReports, processMeter } from "./describe-metrics-collector.js";
import type { ProcessConfig } from "./process-config.js";
import type { RegistryConfig } from "./schemas/registry-listener-config.js";
import { httpsUses } from "./security/certificate-roles.js";
import { watchBrokerCertificates } from "./security/collect-certificate-status.js";
import { UntrustedPeerLog } from "./security/untrusted-peer-log.js";
import { StopRequests, shutdownOf } from "./stop-requests.js";
import { findTakenOver } from "./kafka-migration-marker-file.js";
import { VoteReadiness } from "./vote-readiness.js";
import { NO_BROKER, whereClientsConnect, WrongPortWarnings } from "./wrong-port-warnings.js";

const CLOSE_MAX_MS = 20_000;
/** If the node is stopped during startup, how long its controller may take to transfer leadership. */
const GIVE_UP_MAX_MS = 1_000;
/**
 * Signals within this time count as one. A single stop may send two: `timeout` signals both the process and its group,
 * and a Ctrl-C may come from both the terminal and npm.
 */
const DUPLICATE_SIGNAL_MS = 1_000;

export interface Roles {
  readonly config: ProcessConfig;
  /** `config` with the machine's host name filled in, which may be slow to resolve. */
  readonly named: Promise<ProcessConfig>;
  /** Null if the console is disabled. */
  readonly web: ConsoleConfig | null;
  /** Null if the schema registry is disabled. */
  readonly registry: RegistryConfig | null;
  readonly level: LogLevel;
  readonly warnings: readonly string[];
  /** The controller thread, or null on a broker-only node. */
  readonly thread: RoleThread | null;
  /** A background task that starts before the broker serves clients. */
  readonly onBroker?: ((broker: BrokerRole) => Promise<void>) | undefined;
}

export async function joinRoles(roles: Roles): Promise<void> {
  const { config, web, registry, named, level, warnings, thread, onBroker } = roles;
  keepYoungHeapSmall();
  trimMallocHeaps();
  const log = openLog({ level });
  const lines = log.logger({ node: config.nodeId }, null);
  for (const warning of warnings) lines.warn({ detail: warning }, "setting");
  warnOfOutdatedRuntime(lines);
  warnOfAuthenticationBypass(lines, config);
  const running: Running = {
    thread,
    world: null,
    broker: null,
    hub: null,
    web: null,
    registry: null,
    started: false,
    recovery: null,
    catchingUp: null,
    voting: null,
    shutdown: null,
  };
  const waitMs = config.settings.number("kontiki.stop.wait.ms");
  let stopping = false;
  let askedMs = 0;
  const fail = (reason: string, cause: unknown): never => {
    lines.error({ event: "node-failed", reason, cause }, "node failed: exiting");
    return exit(1, log);
  };
  const stop = (why: string) => {
    // A second signal ends the process without a controlled shutdown.
    if (stopping) return uptimeMs() - askedMs < DUPLICATE_SIGNAL_MS ? undefined : exit(1, log);
    stopping = true;
    askedMs = uptimeMs();
    lines.info({ event: "node-stopping", why }, running.started ? "stopping" : "stopping during startup");
    deadline(waitMs + CLOSE_MAX_MS, () => fail("shutdown timed out", null));
    void (running.started ? close(running, waitMs) : abandonStart(running)).then(
      () => exit(0, log),
      (error: unknown) => fail("shutdown failed", error),
    );
  };
  preventDeadlockAtExit();
  onUncaughtError((error) => fail("uncaught exception", error));
  onStopSignal((signal) => void stop(signal));
  logMemoryLimit(lines);
  onParentGone(() => void stop("parent process has exited"));
  onNpmGone(() => {
    if (!stopping) stop("npm, the parent process, has exited");
  });

  thread?.onMessage((fact) => fail("controller halted", fact));
  const controller = thread?.started.then(() =>
    thread.onExit((cause) => {
      if (!stopping) fail("controller thread has exited", cause);
    }),
  );
  controller?.catch(() => undefined); // awaited below
  try {
    const stops = new StopRequests(
      config.nodeId,
      () => running.shutdown,
      async () => thread?.ask("hand-over"),
      () => stop("kontiki stop"),
      () => stopping,
      (message, facts) => lines.info(facts, message),
    );
    const clientsAt = () =>
      running.broker === null ? NO_BROKER : whereClientsConnect(running.broker.coordination.image, config);
    const wrongPort = new WrongPortWarnings(
      { nowMs: uptimeMs },
      lines,
      "the plain HTTP port for metrics and health checks",
      clientsAt,
    );
    const meter = processMeter();
    // Started first, because liveness probes would otherwise fail during a long recovery.
    if (config.http !== null)
      await serveRoutes(config.http, running, stops, (host, sent) => wrongPort.note(host, sent), meter);
    if (web !== null) {
      const { serveNodeConsole } = await import("./console/node-console.js");
      running.web = await serveNodeConsole(web, await named, () => running.broker, lines);
    }
    if (registry !== null) {
      const { serveNodeRegistry } = await import("./schemas/start-registry-listener.js");
      running.registry = await serveNodeRegistry(registry, await named, () => running.broker?.services ?? null, lines);
    }
    const untrusted = new UntrustedPeerLog();
    const nodePort = new WrongPortWarnings({ nowMs: uptimeMs }, lines, "the inter-node port", clientsAt);
    const hub = (running.hub =
      thread === null
        ? await startHub(config, named, untrusted.watching(config.nodeSecurity), (host, sent) =>
            nodePort.note(host, sent),
          )
        : null);
    const carrier = thread === null ? hub : new PortCarrier(thread.rpcPort);
    const world = (running.world =
      !config.roles.broker || carrier === null || stopping
        ? null
        : makeWorld({
            awaitsDescriptors: true,
            root: config.dataDirectory,
            syncClass: "data",
            rpc: carrier,
            log,
            logFields: { node: config.nodeId, role: "broker" },
            meterLabels: { role: "broker" },
            jobs: { module: pathBeside(__dirname, "thread-jobs.js") },
            onHalt: (halt) => {
              if (!stopping) fail(halt.reason, halt.cause);
            },
          }));
    if (world !== null && hub !== null && config.nodeSecurity !== null) untrusted.logTo(world);
    const load = async (its: HostWorld) => {
      const { startBroker } = await import("./broker-role.js");
      const { brokerCoordination } = await import("./select-raft-or-zookeeper.js");
      const settled = await named;
      const coordination = await brokerCoordination(its, settled, hub?.self ?? null);
      const https = [...httpsUses("console", web), ...httpsUses("schemas", registry)];
      const certificates = await watchBrokerCertificates(its, settled, coordination, https);
      const takenOver = findTakenOver(config.dataDirectories);
      const own = { ...settled, wasTakenOver: takenOver !== null };
      const started = await startBroker(its, own, coordination, (progress) => (running.recovery = progress));
      started.services.reporting.reports = nodeReports({ world: its, coordination, thread, meter, rack: config.rack });
      started.services.reporting.certificates = certificates;
      started.services.reporting.keepsKafkaFiles = keptKafkaFiles(its.disk, takenOver);
      if (onBroker !== undefined) its.own(onBroker(started), "preparing the broker");
      return started;
    };
    const [broker] = await Promise.all([world === null ? null : load(world), controller]);
    running.broker = broker;
    if (world !== null) watchStalls(world, "main"); // started late, so that module loading does not count as a stall
    if (broker !== null) {
      const givenUp = (missing: string) =>
        lines.warn(
          { detail: missing },
          "reporting ready before all replicas are in sync: no progress for kontiki.ready.catch.up.max.ms",
        );
      running.catchingUp = new CatchUpReadiness(
        config.nodeId,
        broker.coordination,
        config.settings.number("kontiki.ready.catch.up.max.ms"),
        givenUp,
        () => fetchedOffsets(broker.services.replicas.held),
      );
    }
    if (thread !== null) {
      const ask = () => thread.ask("missing-vote") as Promise<string | null>;
      running.voting = new VoteReadiness(config.nodeId, ask, broker?.coordination.quorum ?? null);
    }
    running.shutdown = shutdownOf(broker, thread);
    running.started = true;
    broker?.onReady(() => {
      recordDirectory(config, lines);
      lines.info(
        {
          event: "node-ready",
          ms: Math.round(uptimeMs()),
          addresses: broker.addresses.map((one) => `${one.name}://${addressText(one)}`),
        },
        "ready",
      );
      sendToParent({ ready: true, ms: Math.round(uptimeMs()), registryPort: running.registry?.port });
      if (world !== null)
        world.own(
          import("./advertised-listener-check.js").then(({ checkSelf }) =>
            checkSelf(world, config.nodeId, broker, config.listeners, isInContainer()),
          ),
          "checking its advertised listeners",
        );
    });
  } catch (error) {
    if (!stopping) throw error; // errors are expected if startup was aborted
  }
}

function warnOfAuthenticationBypass(lines: Logger, { settings }: ProcessConfig): void {
  const setting = (name: BrokerTextName) => settings.text(name);
  if (!authenticatesClients(setting)) return;
  for (const found of unauthenticatedListeners(setting).filter((one) => one.isDeclaredPrivate !== true))
    lines.warn({ event: "authentication-bypass", ...found }, "listener bypasses authentication");
}

function warnOfOutdatedRuntime(lines: Logger): void {
  const version = runtimeVersion();
  const use = releaseToUse(version);
  if (use !== null)
    lines.warn({ event: "runtime-outdated", version, use }, "this version of Node.js is unsupported or insecure");
}

/** Starts the RPC hub on the main thread, for a node without a controller thread. gRPC is loaded lazily. */
async function startHub(
  config: ProcessConfig,
  named: Promise<ProcessConfig>,
  security: RpcSecurity | null,
  onStranger: OnStranger,
): Promise<RpcHub> {
  const { RpcHub } = await import("../platform/host/rpc/rpc-hub.js");
  if (config.coordinator === "raft") return RpcHub.start({ listen: null, security }); // outbound connections only
  const { listen, advertised } = config.rpc;
  const host = advertised.host === "" ? (await named).machineName : advertised.host;
  return RpcHub.start({ listen, self: { host, port: advertised.port }, security, onStranger });
}

/** The parts that are running so far. */
type Running = { -readonly [part in keyof NodeView]: NodeView[part] } & {
  broker: BrokerRole | null;
  hub: RpcHub | null;
  web: HttpServer | null;
  registry: HttpServer | null;
};

/** The HTTP listener is left open until the process exits, because `kontiki stop` uses it to detect the exit. */
async function close({ broker, thread, hub, web, registry, shutdown }: Running, waitMs: number): Promise<void> {
  if (broker === null) await shutdown?.leave({ waitMs, moveMs: MOVE_MS });
  await broker?.close(); // includes the controlled shutdown
  await thread?.ask("close");
  hub?.close();
  await web?.close();
  await registry?.close();
}

/** A stop during startup is handled like a crash, except that a controller may need to transfer quorum leadership. */
async function abandonStart({ world, thread }: Running): Promise<void> {
  world?.halt("stopped during startup");
  const closed = thread?.ask("close").catch(() => undefined); // the thread may not be ready to respond
  await Promise.race([closed, new Promise<void>((resolve) => deadline(GIVE_UP_MAX_MS, resolve))]);
}
