/** Plays the run that `kontiki simulate --watch` has recorded. */
import { useMemo, useState } from "preact/hooks";
import { closeUp, electionsIn, roleHistoriesOf } from "../../drawings/role-history.js";
import { faultText, isRoutine, stepsOf } from "../../drawings/playback-steps.js";
import { timeLine } from "../../drawings/node-role-timeline.js";
import type { Frame, Recording } from "../../../protocol/reports/simulation-recording.js";
import { Badge, Card, Command, Empty, Loaded, Notice, Page } from "../kit/components.js";
import { useView } from "../kit/use-polled-data.js";
import { Figure, MomentCards, usePictureStyle } from "./diagram-renderer.js";
import { Captions } from "./captions.js";
import { useKeys } from "./use-keys.js";
import { type Speed, usePlayback } from "./use-playback.js";

const SPEEDS: readonly (readonly [string, Speed])[] = [
  ["Slow, step by step", "guided"],
  ["100 times slower", 0.01],
  ["10 times slower", 0.1],
  ["Real time", 1],
  ["10 times faster", 10],
];

export function PlayerPage() {
  usePictureStyle();
  const view = useView<Recording>("simulation", {}, { poll: false });
  return (
    <Page title="Simulation" lead={view.data?.title}>
      <Loaded view={view}>
        {(recording) => {
          const [first] = recording.frames;
          return first ? <Player recording={recording} first={first} /> : <Empty title="Nothing was recorded" />;
        }}
      </Loaded>
    </Page>
  );
}

function Player({ recording, first }: { recording: Recording; first: Frame }) {
  const { frames, violation, endMs } = recording;
  const [speed, setSpeed] = useState<Speed>("guided");
  const [showsRoutine, setShowsRoutine] = useState(false);
  const all = useMemo(() => stepsOf(recording), [recording]);
  const steps = useMemo(() => all.filter((one) => showsRoutine || !isRoutine(one)), [all, showsRoutine]);
  const lanes = useMemo(() => roleHistoriesOf(frames), [frames]);
  const elections = useMemo(() => electionsIn(lanes), [lanes]);
  const whole = { fromMs: first.atMs, untilMs: endMs };
  const player = usePlayback(whole, steps, speed);
  const { atMs } = player;
  const { moment } = frames.findLast((one) => one.atMs <= atMs) ?? first;
  const faults = recording.faults.map((one) => ({ ...one, untilMs: one.untilMs ?? Infinity, label: faultText(one) }));
  const inForce = faults.filter((one) => one.fromMs <= atMs && atMs < one.untilMs);
  const election = elections.findLast((one) => one.fromMs <= atMs) ?? elections[0];
  const common = { kind: moment.kind, lanes, faults, cursorMs: atMs, violationMs: violation?.atMs };

  const step = (direction: 1 | -1) =>
    player.jump(
      steps.map((one) => one.atMs),
      direction,
    );
  const toElection = (direction: 1 | -1) =>
    player.jump(
      elections.map((one) => one.fromMs),
      direction,
    );
  useKeys({
    " ": player.toggle,
    ArrowRight: () => step(1),
    ArrowLeft: () => step(-1),
    "]": () => toElection(1),
    "[": () => toElection(-1),
  });

  return (
    <div class="stack player">
      {violation && (
        <Notice tone="bad">
          This run violates <strong>{violation.rule}</strong> at {seconds(violation.atMs)}.{" "}
          <button type="button" onClick={() => player.seek(violation.atMs)}>
            Go to the violation
          </button>
        </Notice>
      )}
      {recording.omitted && <Notice>{recording.omitted}</Notice>}
      <div class="row">
        <select aria-label="Speed" onChange={(event) => setSpeed(SPEEDS[event.currentTarget.selectedIndex]?.[1] ?? 1)}>
          {SPEEDS.map(([name, value]) => (
            <option selected={value === speed}>{name}</option>
          ))}
        </select>
        <label class="row">
          <input type="checkbox" checked={showsRoutine} onChange={() => setShowsRoutine(!showsRoutine)} />
          Every change of metadata is a step
        </label>
      </div>
      <section class="card controls" aria-label="Player">
        <div class="row">
          <button type="button" class="primary play" onClick={player.toggle} aria-keyshortcuts="Space">
            {player.isPlaying ? "Pause" : "Play"}
          </button>
          <button type="button" onClick={() => step(-1)} aria-keyshortcuts="ArrowLeft">
            Back
          </button>
          <button type="button" onClick={() => step(1)} aria-keyshortcuts="ArrowRight">
            Step
          </button>
          <button type="button" onClick={() => toElection(1)} aria-keyshortcuts="]">
            Next election
          </button>
        </div>
        <div class="slider">
          <span class="mono" role="timer">
            {seconds(atMs)}
          </span>
          <input
            type="range"
            aria-label="Time"
            aria-valuetext={seconds(atMs)}
            min={Math.floor(whole.fromMs)}
            max={Math.ceil(endMs)}
            value={atMs}
            onInput={(event) => player.seek(event.currentTarget.valueAsNumber)}
          />
        </div>
        <Captions
          step={steps.findLast((one) => one.atMs <= atMs)}
          isAnnounced={!player.isPlaying || speed === "guided"}
          start="The nodes start. Press Play, or go step by step."
        />
        <div class="row in-force">
          {inForce.length === 0 && <span class="muted">No fault is active.</span>}
          {inForce.map(({ label }) => (
            <Badge tone="bad">{label}</Badge>
          ))}
        </div>
      </section>
      <div class={`moment ${moment.kind}`}>
        <MomentCards moment={moment} />
        <Card title="The whole run">
          <Figure draw={(width) => timeLine({ ...common, ...whole, zeroMs: 0 }, width)} />
        </Card>
        {election && (
          <Card title="The election, close up" note={`from ${seconds(election.fromMs)}`}>
            <Figure draw={(width) => timeLine({ ...common, ...closeUp(election, endMs) }, width)} />
          </Card>
        )}
      </div>
      <p class="muted">
        Keys: <kbd>Space</kbd> plays and pauses, <kbd>←</kbd> <kbd>→</kbd> go by steps, <kbd>[</kbd> <kbd>]</kbd> by
        elections. To repeat this run:
      </p>
      <Command text={recording.command} />
    </div>
  );
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(3)} s`;
}
