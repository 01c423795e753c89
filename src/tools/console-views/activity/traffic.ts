/** Aggregates the traffic of all brokers. */
import { type Span, SPANS, spanStartMs } from "../../../platform/base/counter-history.js";
import { named } from "../../../platform/format/lists.js";
import type { Flows, Traffic } from "../../../protocol/reports/common-view-types.js";
import type { BrokerActivities, ViewPoll } from "./view-poll.js";

export const flows = <T>(of: (flow: keyof Flows<T>) => T): Flows<T> => ({
  bytesIn: of("bytesIn"),
  bytesOut: of("bytesOut"),
  recordsIn: of("recordsIn"),
  recordsOut: of("recordsOut"),
});

/** One broker's totals per time bucket, as of `nowMs` on that broker's clock. */
export interface Steps {
  readonly nowMs: number;
  readonly values: readonly number[];
}

/**
 * Sums the brokers' buckets for the span that ends at `nowMs`. A broker whose clock is in an earlier bucket is treated
 * as exactly one bucket behind.
 */
export function sumOfSteps(all: readonly Steps[], span: Span, nowMs: number): readonly number[] {
  const behind = (one: Steps) => (spanStartMs(span, one.nowMs) < spanStartMs(span, nowMs) ? 1 : 0);
  return Array.from({ length: span.steps }, (_, i) =>
    all.reduce((sum, one) => sum + (one.values[i + behind(one)] ?? 0), 0),
  );
}

/** Extracts one metric from the responses to a `wantsTraffic` query. */
export function stepsOf(
  { answers: responses }: BrokerActivities,
  kind: keyof Flows<number> | "markers",
): readonly Steps[] {
  return [...responses.values()].flatMap(({ nowMs, traffic }) =>
    traffic === null ? [] : { nowMs, values: traffic[kind] },
  );
}

/** Returns null if no broker reports traffic. */
export function trafficOf(visit: ViewPoll, asked: BrokerActivities, span: Span): Traffic | null {
  const responses = [...asked.answers.values()];
  const sent = responses.flatMap(({ traffic }) => traffic ?? []);
  if (sent.length === 0) return null;
  if (asked.others.size > 0)
    visit.note(`traffic and sizes on ${named("broker", [...asked.others.keys()])} are unavailable until an upgrade`);
  const nowMs = Math.max(...responses.map((one) => one.nowMs));
  const sinceMs = Math.min(...sent.map((one) => one.sinceMs));
  const [startMs, { stepMs }] = [spanStartMs(span, nowMs), span];
  const now = flows((flow) => rounded(sent.reduce((sum, { rates }) => sum + (rates?.[flow] ?? 0), 0)));
  const history = flows((flow) => {
    const values = sumOfSteps(stepsOf(asked, flow), span, nowMs).map((amount, i) => {
      const [fromMs, toMs] = [startMs + i * stepMs, startMs + (i + 1) * stepMs];
      const countedMs = Math.min(toMs, nowMs) - Math.max(fromMs, sinceMs);
      // The current bucket is still too short to compute a rate.
      if (toMs > nowMs && countedMs < SPANS["5m"].stepMs) return now[flow];
      return countedMs <= 0 ? null : rounded((amount * 1_000) / Math.max(countedMs, SPANS["5m"].stepMs));
    });
    return { startMs, stepMs, values };
  });
  return { now, history };
}

export const rounded = (rate: number): number => Math.round(rate * 100) / 100;
