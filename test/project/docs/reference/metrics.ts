/**
 * Writes docs/reference/metrics.md. Names, types and descriptions come from the source's Meter registrations. Labels
 * exist only in the samples of a running node, so metric-sections.ts lists them.
 */
import { vi } from "vitest";
import { RegistryMetrics } from "../../../../src/broker/schemas/metrics.js";
import { ClientTelemetry } from "../../../../src/broker/server/telemetry/client-telemetry.js";
import { LetterMetrics } from "../../../../src/broker/share/dead-letters/letter-metrics.js";
import { ShareCoordinator } from "../../../../src/broker/share/state/coordinator.js";
import { observeQuorum } from "../../../../src/controller/raft/metrics.js";
import { observeBroker } from "../../../../src/node/metrics/broker-metrics.js";
import { meterController } from "../../../../src/node/metrics/controller-metrics.js";
import { observeCertificate } from "../../../../src/node/security/certificate-validity-monitor.js";
import { UntrustedPeerLog } from "../../../../src/node/security/untrusted-peer-log.js";
import { HostMeter } from "../../../../src/platform/host/metrics/host-meter.js";
import { observeProcess, observeThread } from "../../../../src/platform/host/metrics/process-metrics.js";
import { stallReporter } from "../../../../src/platform/host/process/event-loop-stall-monitor.js";
import { makeWorld } from "../../../../src/platform/host/create-real-world.js";
import type { Meter, MetricType } from "../../../../src/platform/world/metrics-interface.js";
import { code, linkTo, page, plain, table } from "./markdown.js";
import { SECTIONS } from "./metric-sections.js";

const INTRODUCTION = `A node serves these metrics at \`/metrics\` once \`kontiki.http.listener\` is set. [Monitoring](../operate/monitoring.md#metrics-to-watch) lists the
metrics to watch. Names that begin with \`kafka_\` match the names that dashboards for Strimzi and kafka_exporter expect.

- Each node reports only its local values, so sum over all nodes unless noted otherwise.
- A metric is absent if it does not apply, for example on a node without groups, quotas or TLS listeners.
- The label \`role\` is \`broker\` or \`controller\`.
- With \`kontiki.metrics.partitions=false\` the \`partition\` label is omitted, and values are summed per topic.
- Brokers that [ZooKeeper coordinates](../concepts/raft-or-zookeeper.md) report the same metrics, except for the sections Controller and
  Metadata quorum. In ZooKeeper mode no metric counts offline partitions: use \`kontiki status\`.`;

export interface Metric {
  readonly name: string;
  readonly type: MetricType;
  readonly help: string;
}

/** Lets each part of a node add its metrics, without starting it. No value is read. */
export function declaredMetrics(): readonly Metric[] {
  const metrics = new Map<string, Metric>();
  const meter: Meter = {
    observe(name, help, _read, _labels, type = name.endsWith("_total") ? "counter" : "gauge") {
      metrics.set(name, { name, type, help });
    },
  };
  const part = standIn(meter);
  observeBroker(part);
  meterController(meter, part, part);
  observeQuorum(part, part);
  new ShareCoordinator(part, part);
  new LetterMetrics(meter, part);
  new RegistryMetrics(meter);
  new ClientTelemetry(part, part, part);
  observeCertificate(part, part);
  new UntrustedPeerLog().logTo(part);
  stallReporter(part, "main");
  observeProcess(meter);
  observeThread(meter, "main");
  const ownMeter = vi.spyOn(HostMeter.prototype, "observe").mockImplementation((...given) => meter.observe(...given));
  makeWorld({ root: "unused", syncClass: "data", rpc: part, log: part, onHalt: () => undefined }).halt("unused");
  ownMeter.mockRestore();
  return [...metrics.values()];
}

/** A stub for any object: every property access and call returns the stub itself, except for `meter`. */
function standIn(meter: Meter): never {
  const known: { readonly [key: string | symbol]: unknown } = {
    meter,
    [Symbol.toPrimitive]: () => 1,
    [Symbol.iterator]: () => [].values(),
  };
  const self: unknown = new Proxy(() => undefined, {
    get: (_, key) => (Object.hasOwn(known, key) ? known[key] : self),
    apply: () => self,
  });
  return self as never; // `never` is assignable to every parameter
}

/** Returns a metric's section and labels, from the first rule that matches its name. */
export function ruleFor(name: string): { readonly title: string; readonly labels: readonly string[] } | null {
  for (const { title, rules } of SECTIONS)
    for (const [pattern, ...labels] of rules) if (pattern.test(name)) return { title, labels };
  return null;
}

export function metricsPage(metrics: readonly Metric[]): string {
  const rows = (title: string) =>
    metrics
      .toSorted((a, b) => (a.name < b.name ? -1 : 1))
      .flatMap(({ name, type, help }) => {
        const rule = ruleFor(name);
        return rule?.title === title ? [[code(name), type, rule.labels.map(code).join(", "), plain(help)]] : [];
      });
  return page("Metrics", "the calls of Meter.observe in src, and test/project/docs/reference/metric-sections.ts", [
    INTRODUCTION,
    SECTIONS.map(({ title }) => linkTo(title, title)).join(" · "),
    ...SECTIONS.flatMap(({ title, note }) => [
      `## ${title}`,
      note ?? "",
      table(["Metric", "Type", "Labels", "Meaning"], rows(title)),
    ]),
  ]);
}
