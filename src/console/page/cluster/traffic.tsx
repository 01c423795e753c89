import type { Flows, Traffic } from "../../../protocol/reports/common-view-types.js";
import { Chart, type Line, SpanSwitch } from "../kit/chart.js";
import { brief, bytes } from "../kit/format.js";
import { Card } from "../kit/components.js";

export const byteRate = (n: number) => `${bytes(n)}/s`;
export const recordRate = (n: number) => `${brief(n)}/s`;

/** Byte rate and record rate charts for the cluster or for a topic. */
export function TrafficCharts({ traffic }: { traffic: Traffic | null }) {
  if (traffic === null) return null;
  const line = (name: string, flow: keyof Flows<number>): Line => ({
    name,
    series: traffic.history[flow],
    now: traffic.now[flow],
  });
  return (
    <div class="columns">
      <Card title="Bytes">
        <Chart label="Bytes" lines={[line("in", "bytesIn"), line("out", "bytesOut")]} format={byteRate} base={1_024} />
      </Card>
      <Card title="Records" actions={<SpanSwitch shown={traffic.history.recordsIn} />}>
        <Chart label="Records" lines={[line("in", "recordsIn"), line("out", "recordsOut")]} format={recordRate} />
      </Card>
    </div>
  );
}
