/** One bar per mode, divided into the stages of its failover, and the same durations as a table. */
import type { RecordedFailover } from "../../../protocol/reports/failover-pair.js";

const STAGES = [
  ["Detection", "Until a surviving node notices the failure."],
  ["Election", "Raft’s voters elect a leader. With ZooKeeper, brokers race to create a znode."],
  ["Loading", "Raft’s leader commits one entry. With ZooKeeper, the winner reads all metadata."],
  ["First acknowledgement", "The partition gets a new leader, which the producer finds."],
] as const;

interface Props {
  readonly sides: readonly { readonly name: string; readonly failover: RecordedFailover }[];
  readonly atMs: number;
  readonly untilMs: number;
}

export function StageBars({ sides, atMs, untilMs }: Props) {
  const rows = sides.map(({ name, failover }) => {
    const ends = failover.stageEndsMs.map(Math.round);
    return { name, totalMs: ends.at(-1) ?? 0, stagesMs: ends.map((ms, i) => ms - (ends[i - 1] ?? 0)) };
  });
  const percent = (ms: number) => `${(100 * Math.max(0, ms)) / untilMs}%`;
  return (
    <section class="card stages" aria-label="Stages">
      <div aria-hidden="true">
        {rows.map(({ name, stagesMs, totalMs }) => (
          <>
            <h3>
              {name}: {durationText(totalMs)}
            </h3>
            <div class="bar">
              {stagesMs.map((ms, i) => (
                <span class={`stage-${i}`} style={{ width: percent(ms) }} />
              ))}
              <span class="now" style={{ left: percent(atMs) }} />
            </div>
          </>
        ))}
      </div>
      <table>
        <thead>
          <tr>
            <th scope="col">Stage</th>
            {rows.map(({ name }) => (
              <th scope="col">{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {STAGES.map(([stage, meaning], i) => (
            <tr>
              <th scope="row">
                <span class={`key stage-${i}`} /> {stage} <span class="muted">{meaning}</span>
              </th>
              {rows.map(({ stagesMs }) => (
                <td>{durationText(stagesMs[i] ?? 0)}</td>
              ))}
            </tr>
          ))}
          <tr>
            <th scope="row">Total</th>
            {rows.map(({ totalMs }) => (
              <td>{durationText(totalMs)}</td>
            ))}
          </tr>
        </tbody>
      </table>
    </section>
  );
}

export function durationText(ms: number): string {
  return `${Math.round(ms).toLocaleString("en-US")} ms`;
}
