/**
 * Collects a node's version and metrics for DescribeMetrics. A controller-only node has no client port, so a broker
 * queries it over inter-node RPC.
 *
 *     kontiki bundle ── DescribeMetrics ──▶ broker ── Metrics ──▶ controller
 */
import { CoalescedTask } from "../platform/base/coalesced-task.js";
import { PLACEMENT_METRIC } from "../platform/base/rack-spread.js";
import type { Metric, NodeReport, NodeReports } from "../broker/server/metrics/build-and-metrics-types.js";
import { VERSION } from "../client/connection/version.js";
import { encodeCall } from "../controller/coordination/calls/envelope.js";
import { callOnce } from "../controller/coordination/calls/single-call.js";
import type { Coordination } from "../controller/coordination/broker-facing-interface.js";
import { environment } from "../platform/host/process/args-env-stdio.js";
import { machineFacts, runtimeVersion } from "../platform/host/process/benchmark-machine-specs.js";
import { HostMeter, type MetricSnapshot } from "../platform/host/metrics/host-meter.js";
import { observeProcess } from "../platform/host/metrics/process-metrics.js";
import type { RoleThread } from "../platform/host/threads/thread.js";
import type { HostWorld } from "../platform/host/create-real-world.js";
import { samples } from "../platform/world/metrics-interface.js";
import type { RpcAddress } from "../platform/world/rpc.js";
import type { World } from "../platform/world/world.js";

const METRICS = "kontiki.controller.v1.Controller/Metrics";
const CONTROLLER_MS = 3_000;

/** The metrics of this process. It costs nothing until it is scraped. */
export function processMeter(): HostMeter {
  const meter = new HostMeter();
  observeProcess(meter);
  return meter;
}

interface BrokerNode {
  readonly world: HostWorld;
  readonly coordination: Pick<Coordination, "quorum">;
  /** The controller thread, if the node has one. */
  readonly thread: RoleThread | null;
  readonly meter: HostMeter;
  readonly rack?: string | null;
}

export function nodeReports({ world, coordination, thread, meter, rack = null }: BrokerNode): NodeReports {
  const own = new CoalescedTask(async () => {
    // Return the broker's metrics even if the controller is stuck.
    const late = world.clock.sleep(CONTROLLER_MS).then(() => []);
    const controller = thread === null ? [] : await Promise.race([thread.ask("metrics"), late]);
    const metrics = [...(await world.metrics()), ...(controller as MetricSnapshot[]), ...(await meter.scrape())];
    return reportOf(metrics, rack);
  });
  return {
    own: () => own.run(),
    async ofController(id) {
      const address = coordination.quorum?.controllers().find((one) => one.id === id);
      return address === undefined ? `unknown controller ${id}` : askController(world, address);
    },
  };
}

/** Serves the Metrics RPC. Runs on the controller thread of a controller-only node. */
export function serveReport(world: HostWorld, rack: string | null = null): void {
  const meter = processMeter();
  const report = new CoalescedTask(async () => reportOf([...(await world.metrics()), ...(await meter.scrape())], rack));
  world.rpc.serve(METRICS, (stream) =>
    stream.onMessage(() => {
      const sent = report.run().then((found) => {
        stream.send(encodeCall(1, { kind: "metrics", ...found }));
        stream.close();
      });
      world.own(sent, "reporting metrics");
    }),
  );
}

function reportOf(metrics: readonly Metric[], rack: string | null): NodeReport {
  const labels = { rack: rack ?? "", machine: environment()["HOST_IP"] ?? "" };
  const placement = { name: PLACEMENT_METRIC, ...samples([[labels, 1]]) };
  return { version: VERSION, runtime: runtimeVersion(), ...machineFacts(), metrics: [...metrics, placement] };
}

async function askController(world: World, { host, port }: RpcAddress): Promise<NodeReport | string> {
  let why = `the controller did not respond within ${CONTROLLER_MS / 1_000} s`;
  const onEnd = (end: string) => (why = `the controller is down, or runs an older build (${end})`);
  const request = { kind: "describe-metrics" };
  const sent = await callOnce<NodeReport & typeof request>(
    world,
    { host, port },
    METRICS,
    request,
    CONTROLLER_MS,
    onEnd,
  );
  return sent === null ? why : (checked(sent) ?? "the controller's response cannot be parsed");
}

/** Sanitizes a report from another process, so that it can always be encoded. */
function checked(sent: NodeReport): NodeReport | null {
  try {
    const text = (value: unknown) => String(value).slice(0, 200);
    return {
      version: text(sent.version),
      runtime: text(sent.runtime),
      system: text(sent.system),
      cores: sent.cores | 0,
      memoryMb: sent.memoryMb | 0,
      metrics: sent.metrics.map(({ name, labels, values }) => ({
        name: text(name),
        labels: values.map((_, i) => String(labels.at(i))),
        values: values.map((value) => (typeof value === "number" ? value : NaN)),
      })),
    };
  } catch {
    return null;
  }
}
