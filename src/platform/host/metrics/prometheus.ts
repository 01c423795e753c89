/** Writes metrics in the text format of Prometheus. */
import { scrapeSlice, type MetricSnapshot } from "./host-meter.js";

export const PROMETHEUS_CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

const PIECE_CHARS = 1 << 14;
const PIECE_STEPS = 300;

/** Builds the whole text in memory. */
export async function prometheusText(
  snapshots: readonly (readonly MetricSnapshot[])[],
): Promise<readonly Uint8Array[]> {
  const pieces: Uint8Array[] = [];
  for await (const piece of prometheusPieces(snapshots)) pieces.push(piece);
  return pieces;
}

/**
 * @param snapshots one list per meter. They are merged, because Prometheus requires a metric's lines to be adjacent.
 */
export async function* prometheusPieces(snapshots: readonly (readonly MetricSnapshot[])[]): AsyncGenerator<Uint8Array> {
  const byName = new Map<string, MetricSnapshot[]>();
  for (const metric of snapshots.flat()) {
    const same = byName.get(metric.name);
    if (same === undefined) byName.set(metric.name, [metric]);
    else same.push(metric);
  }
  let text = "";
  for (const [name, metrics] of byName) {
    text += `# HELP ${name} ${metrics[0]?.help}\n# TYPE ${name} ${metrics[0]?.type}\n`;
    for (const { labels, values } of metrics) {
      for (let i = 0; i < values.length; i++) {
        text += `${name}${labels.at(i)} ${values[i]}\n`;
        if (text.length < PIECE_CHARS) continue;
        yield Buffer.from(text);
        text = "";
        if (scrapeSlice.isOver(PIECE_STEPS)) await scrapeSlice.next();
      }
    }
  }
  yield Buffer.from(text);
}
