/**
 * A time series chart. The legend shows the values at the position selected with the pointer or the arrow keys. Screen
 * readers treat the chart as a slider.
 */
import { useLayoutEffect, useState } from "preact/hooks";
import type { Series, Span } from "../../../protocol/reports/common-view-types.js";
import { clock } from "./format.js";
import { areaPath, linePath, roundedUp, SIZE } from "./chart-paths.js";
import { useParam } from "./route.js";

export interface Line {
  readonly name: string;
  readonly series: Series;
  readonly now: number | null;
}

interface ChartProps {
  label: string;
  /** All series must have the same time steps. */
  lines: readonly [Line, ...Line[]];
  format: (n: number) => string;
  /** Formats the axis labels, which fit nine characters. */
  short?: (n: number) => string;
  /** 1,024 for bytes, so that the scale ends at a round amount. */
  base?: number;
}

const KEYS: ReadonlyMap<string, number> = new Map([
  ["ArrowLeft", -1],
  ["ArrowRight", 1],
  ["Home", -Infinity],
  ["End", Infinity],
]);

export function Chart({ label, lines, format, short = format, base = 1_000 }: ChartProps) {
  const [pointed, point] = useState<number | null>(null);
  const { startMs, stepMs, values } = lines[0].series;
  const last = Math.max(1, values.length - 1);
  const top = roundedUp(Math.max(...lines.map(peakOf)), base);
  const within = (step: number) => Math.min(last, Math.max(0, step));
  const timeOf = (step: number) => clock(startMs + step * stepMs).slice(0, stepMs < 60_000 ? 8 : 5);
  const when = pointed === null ? "now" : `at ${timeOf(pointed)}`;
  const valueOf = ({ series, now }: Line) => {
    const value = pointed === null ? now : series.values[pointed];
    return value === null || value === undefined ? "unknown" : format(value);
  };

  const onPointer = (event: PointerEvent & { currentTarget: Element }) => {
    const { left, width } = event.currentTarget.getBoundingClientRect();
    point(within(Math.round(((event.clientX - left) / width) * last)));
  };
  const onKey = (event: KeyboardEvent) => {
    const by = KEYS.get(event.key);
    if (by === undefined || event.altKey) return;
    event.preventDefault();
    point(within((pointed ?? last) + by));
  };
  return (
    <figure class="chart">
      <figcaption>
        {lines.map((line, i) => (
          <span class={`line-${i + 1}`}>
            <span class="muted">{line.name}</span> <strong>{valueOf(line)}</strong>
            <span class="unseen">, at most {format(peakOf(line))}.</span>
          </span>
        ))}
        <small class="muted">{when}</small>
      </figcaption>
      <div
        class="plot"
        role="slider"
        tabIndex={0}
        aria-label={`${label} over time`}
        aria-valuemin={0}
        aria-valuemax={last}
        aria-valuenow={pointed ?? last}
        aria-valuetext={`${when}: ${lines.map((line) => `${line.name} ${valueOf(line)}`).join(", ")}`}
        onPointerMove={onPointer}
        onPointerLeave={() => point(null)}
        onKeyDown={onKey}
        onBlur={() => point(null)}
      >
        <svg viewBox={`0 0 ${SIZE} ${SIZE}`} preserveAspectRatio="none" aria-hidden="true">
          <path class="grid" d={[0, SIZE / 2, SIZE].map((y) => `M0 ${y}H${SIZE}`).join("")} />
          {lines.map(({ series }, i) => (
            <g class={`line-${i + 1}`}>
              {i === 0 && <path class="area" d={areaPath(series.values, top)} />}
              <path class="stroke" d={linePath(series.values, top)} />
              <path
                class="dot"
                d={linePath(
                  series.values.map((value, step) => (step === (pointed ?? last) ? value : null)),
                  top,
                )}
              />
            </g>
          ))}
          {pointed !== null && <path class="pointer" d={`M${(pointed / last) * SIZE} 0V${SIZE}`} />}
        </svg>
        <small>{short(top)}</small>
        <small>{short(top / 2)}</small>
      </div>
      <div class="times" aria-hidden="true">
        {[0, Math.round(last / 2), last].map((step) => (
          <small>{timeOf(step)}</small>
        ))}
      </div>
    </figure>
  );
}

const peakOf = ({ series, now }: Line) => Math.max(now ?? 0, ...series.values.map((value) => value ?? 0));

const YOUNG_MINUTES = 5;

/** Selects the time range of all charts in a view. Defaults to five minutes if there is no older data. */
export function SpanSwitch({ shown: { stepMs, values } }: { shown: Series }) {
  const [span, setSpan] = useParam("span");
  const isYoung = stepMs >= 60_000 && values.slice(0, -YOUNG_MINUTES).every((value) => value === null);
  useLayoutEffect(() => void (span === "" && isYoung && setSpan("5m")), [span, isYoung]);
  const button = (text: string, value: Span) => (
    <button type="button" class="quiet" aria-pressed={(span || "1h") === value} onClick={() => setSpan(value)}>
      {text}
    </button>
  );
  return (
    <div class="switch" role="group" aria-label="Time shown">
      {button("1 hour", "1h")}
      {button("5 min", "5m")}
    </div>
  );
}
