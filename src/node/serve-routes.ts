/**
 * Health checks and metrics over plain HTTP. They are served during log recovery too, because a failing liveness probe
 * would restart the node and its recovery.
 */
import { CoalescedTask } from "../platform/base/coalesced-task.js";
import { Semaphore } from "../platform/base/semaphore.js";
import { serveHttp, type HttpServer } from "../platform/host/http/metrics-health-server.js";
import type { MetricSnapshot } from "../platform/host/metrics/host-meter.js";
import { uptimeMs, deadline } from "../platform/host/process/args-env-stdio.js";
import { observeThread } from "../platform/host/metrics/process-metrics.js";
import { PROMETHEUS_CONTENT_TYPE, prometheusPieces } from "../platform/host/metrics/prometheus.js";
import type { RoleThread } from "../platform/host/threads/thread.js";
import type { HostWorld } from "../platform/host/create-real-world.js";
import type { BrokerRole, Recovery } from "./broker-role.js";
import type { ControllerStatus } from "./controller-thread.js";
import { processMeter } from "./describe-metrics-collector.js";
import { mayStopText, type StopRequest, type StopRequests, type NodeShutdown } from "./stop-requests.js";
import { BEHIND, BEHIND_MAX_MS } from "./vote-readiness.js";

/** The maximum number of concurrent scrapes, each of which holds a copy of all metric values. Other scrapes wait. */
const SCRAPERS_MAX = 3;
const WAIT_MAX_MS = 24 * 3_600_000;

type Serving = Pick<BrokerRole, "isReady" | "awaits">;

/** The state of a node, read for each request. */
export interface NodeView {
  readonly thread: RoleThread | null;
  readonly world: HostWorld | null;
  readonly broker: Serving | null;
  /** Whether the logs are recovered and all roles are running. */
  readonly started: boolean;
  readonly recovery: (() => Recovery) | null;
  /** Whether an unfenced broker has caught up. */
  readonly catchingUp: { awaits(nowMs: number): string | null } | null;
  /** Whether the controller has its vote. Null on a broker-only node. */
  readonly voting: { awaits(): Promise<string | null> } | null;
  /** The node's controlled shutdown. Null until the node has started. */
  readonly shutdown: NodeShutdown | null;
}

export async function serveRoutes(
  at: { readonly host: string; readonly port: number },
  node: NodeView,
  stops: Pick<StopRequests, "ask"> | null = null,
  onStranger: (host: string, opening: Uint8Array) => void = () => undefined,
  meter = processMeter(),
): Promise<HttpServer> {
  observeThread(meter, "main");
  const scrape = new CoalescedTask(async () => {
    const controller = node.thread !== null && node.started ? await node.thread.ask("metrics") : [];
    const broker = (await node.world?.metrics()) ?? [];
    return [broker, controller as readonly MetricSnapshot[], await meter.scrape()];
  });
  const scrapers = new Semaphore(SCRAPERS_MAX);
  const pulse = node.thread === null ? null : new Pulse(node.thread);
  const text = (status: number, body: string) => ({ status, contentType: "text/plain; charset=utf-8", body });
  return serveHttp({
    ...at,
    onStranger,
    routes: {
      "/live": async () => {
        const silentMs = (await pulse?.silentMs()) ?? 0;
        return silentMs < STUCK_MS
          ? text(200, "live\n")
          : text(503, `the controller thread has not responded for ${Math.round(silentMs / 1000)} s\n`);
      },
      "/startup": () =>
        node.started ? text(200, "started\n") : text(503, `${recoveryText(node.recovery?.() ?? null)}\n`),
      "/ready": async () => {
        const { missing, inVain } = node.started
          ? await readinessOf(node)
          : { missing: recoveryText(node.recovery?.() ?? null), inVain: false };
        if (missing === null) return text(200, "ready\n");
        return inVain
          ? text(200, `ready for the rolling update to continue, but not for clients: ${missing}\n`)
          : text(503, `not ready: ${missing}\n`);
      },
      "/can-stop": async () => {
        const { may, text: why } = await mayStopText(node.shutdown);
        return text(may ? 200 : 503, `${why}\n`);
      },
      "/metrics": () => {
        const body = scrapers.stream(async () => prometheusPieces(await scrape.run()));
        return { status: 200, contentType: PROMETHEUS_CONTENT_TYPE, body };
      },
    },
    commands:
      stops === null
        ? {}
        : {
            "/stop": async (words) => ({
              ...text(200, JSON.stringify(await stops.ask(stopRequest(words)))),
              contentType: "application/json",
            }),
          },
  });
}

function stopRequest(words: URLSearchParams): StopRequest {
  const waitMs = Number(words.get("waitMs") ?? "0");
  return { waitMs: waitMs >= 0 && waitMs <= WAIT_MAX_MS ? waitMs : 0, end: words.get("end") === "true" };
}

interface Readiness {
  readonly missing: string | null;
  /**
   * Whether the node is waiting for voters that Kubernetes replaces only after this node is ready
   * (lone-voter.ts).
   */
  readonly inVain: boolean;
}

async function readinessOf({ broker, thread, catchingUp, voting, shutdown }: NodeView): Promise<Readiness> {
  if (broker === null && shutdown !== null && ["moves", "safe"].includes((await shutdown.standing()).phase))
    // Only controllers need this check. A stopping broker is already unready, because it has lost its lease.
    return { missing: "this controller is stopping", inVain: false };
  if (broker?.isReady() !== true) {
    const quorum = thread === null ? null : ((await thread.ask("status")) as ControllerStatus);
    const missing = whatIsMissing(broker, quorum);
    if (missing !== null) return { missing, inVain: quorum?.waitsInVain === true };
  }
  return { missing: catchingUp?.awaits(uptimeMs()) ?? (await voting?.awaits()) ?? null, inVain: false };
}

export function recoveryText(recovery: Recovery | null): string {
  return recovery === null || recovery.found === 0 || recovery.open === recovery.found
    ? "the node is starting"
    : `the node is starting: ${recovery.open} of ${recovery.found} logs are open`;
}

/**
 * Returns why the node is not ready, or null. A broker is ready while it holds its lease. A controller-only node is
 * ready if the quorum has a leader and the node is caught up with it.
 */
export function whatIsMissing(broker: Serving | null, quorum: ControllerStatus | null): string | null {
  if (broker === null) {
    if (quorum !== null && quorum.leader === null) return quorum.awaits ?? "the metadata quorum has no leader";
    return (quorum?.behindMs ?? 0) < BEHIND_MAX_MS ? null : BEHIND;
  }
  if (broker.isReady()) return null;
  return quorum?.awaits ?? broker.awaits() ?? "this broker has not been unfenced by the active controller yet";
}

/** How long a liveness probe waits for the thread. Shorter than the default probe timeout of one second. */
const PING_TIMEOUT_MS = 500;
export const STUCK_MS = 60_000;

/**
 * Checks the liveness of a thread's event loop. A healthy thread responds even during hours of log recovery or without
 * a quorum. After a minute without a response it is stuck, and only a restart helps. The main thread needs no such
 * check, because it serves the probe.
 */
export class Pulse {
  #askedMs: number | null = null;
  #pingResponse: Promise<void> = Promise.resolve();

  constructor(
    readonly thread: Pick<RoleThread, "ask">,
    readonly nowMs: () => number = uptimeMs,
  ) {}

  /** Returns how long the thread has been unresponsive, or 0 if it responds now. */
  async silentMs(): Promise<number> {
    if (this.#askedMs === null) {
      this.#askedMs = this.nowMs();
      const turned = (): void => void (this.#askedMs = null);
      this.#pingResponse = this.thread.ask("pulse").then(turned, turned); // an error is a response, too
    }
    let late = (): void => undefined;
    await Promise.race([
      this.#pingResponse,
      new Promise<void>((resolve) => (late = deadline(PING_TIMEOUT_MS, resolve))),
    ]);
    late();
    return this.#askedMs === null ? 0 : this.nowMs() - this.#askedMs;
  }
}
