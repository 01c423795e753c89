/** Renders the same diagnosis as `kontiki explain`: cause, evidence, remedies and event history. */
import type { Explanation, Finding, TimelineEntry } from "../../../protocol/reports/diagnosis-types.js";
import { ago } from "../kit/format.js";
import { Card, Command, Empty, Time, type Tone, HealthSummary } from "../kit/components.js";
import { marked } from "../kit/escaped-text.js";
import { capitalized, Gaps } from "../kit/links-and-labels.js";

/** The poll interval is long, because each explanation queries every node. */
export const EXPLAIN_EVERY_MS = 5_000;

const TONES = { ok: "good", warning: "warn", error: "bad" } as const;
export const toneOf = ({ severity }: Finding): Tone => TONES[severity];

export function Explained(explanation: Explanation) {
  const { also, unknown, timeline, atMs } = explanation;
  return (
    <>
      {[explanation, ...also].map((finding) => (
        <FindingBox {...finding} />
      ))}
      <Gaps of={unknown} />
      <Card title="What happened" note={timeline.length > 0 && "the newest first"}>
        <Timeline entries={timeline} nowMs={atMs} />
      </Card>
    </>
  );
}

function FindingBox(finding: Finding) {
  const { summary, evidence, remedies } = finding;
  return (
    <HealthSummary tone={toneOf(finding)} sentence={summary}>
      {evidence.length > 0 && (
        <ul>
          {evidence.map((line) => (
            <li>{marked(line)}</li>
          ))}
        </ul>
      )}
      {remedies.length > 0 && (
        <div class="remedies">
          <h2>What to do</h2>
          {remedies.map(({ text, command }) => (
            <div>
              <p class="text">{marked(capitalized(text))}</p>
              {command !== null && <Command text={command} />}
            </div>
          ))}
        </div>
      )}
    </HealthSummary>
  );
}

function Timeline({ entries, nowMs }: { entries: readonly TimelineEntry[]; nowMs: number }) {
  if (entries.length === 0)
    return <Empty title="No recorded events">Nodes keep events only in memory, so a restart clears them.</Empty>;
  const seen = new Map<string, number>();
  const keyOf = ({ atMs, event }: TimelineEntry) => {
    const name = `${atMs} ${event}`;
    seen.set(name, (seen.get(name) ?? 0) + 1);
    return `${name} ${seen.get(name)}`;
  };
  return (
    <ol class="timeline">
      {entries
        .map((entry) => (
          <li key={keyOf(entry)}>
            <Time atMs={entry.atMs} />
            <span class="text">{marked(entry.text)}</span>
            <small class="muted wide">{ago(nowMs - entry.atMs)}</small>
          </li>
        ))
        .reverse()}
    </ol>
  );
}
