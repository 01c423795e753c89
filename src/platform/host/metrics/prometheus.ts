/** Writes metrics in the text format of Prometheus. */
import { Turns, type MetricSnapshot } from "./meter.js";

export const PROMETHEUS_CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

const PIECE_CHARS = 1 << 14;

/** @param snapshots of several meters. Prometheus requires all lines of a metric together */
export async function prometheusText(
  snapshots: readonly (readonly MetricSnapshot[])[],
): Promise<readonly Uint8Array[]> {
  const byName = new Map<string, MetricSnapshot[]>();
  for (const metric of snapshots.flat()) {
    const same = byName.get(metric.name);
    if (same === undefined) byName.set(metric.name, [metric]);
    else same.push(metric);
  }
  const turns = new Turns();
  const pieces: Uint8Array[] = [];
  let text = "";
  for (const [name, metrics] of byName) {
    text += `# HELP ${name} ${metrics[0]?.help}\n# TYPE ${name} ${metrics[0]?.type}\n`;
    for (const { labels, values } of metrics) {
      for (let i = 0; i < values.length; i++) {
        text += `${name}${labels[i]} ${values[i]}\n`;
        if (text.length < PIECE_CHARS) continue;
        pieces.push(Buffer.from(text));
        text = "";
        await turns.pause();
      }
    }
  }
  pieces.push(Buffer.from(text));
  await turns.pause(); // joining them takes time, too
  return pieces;
}
