/** Plays one fault in Raft and ZooKeeper mode on one clock. */
import { useMemo, useState } from "preact/hooks";
import type { FailoverFault, FailoverPair, RecordedFailover } from "../../../protocol/reports/failover-pair.js";
import { isRoutine, type Step, stepsOf } from "../../drawings/playback-steps.js";
import { picturesOf } from "../../drawings/quorum-snapshot-helpers.js";
import { Figure, usePictureStyle } from "../quorum/diagram-renderer.js";
import { Captions } from "../quorum/captions.js";
import { useKeys } from "../quorum/use-keys.js";
import { usePlayback } from "../quorum/use-playback.js";
import { durationText, StageBars } from "./stage-bars.js";

const FAULTS: { readonly [fault in FailoverFault]: { readonly label: string; readonly lesson: string } } = {
  freeze: {
    label: "Freeze",
    lesson:
      "A frozen node keeps its ports open, so both modes wait for the same timeout of 2 s. It runs from the last heartbeat before the fault, and ZooKeeper rounds it up to its next tick, so either mode can notice first. Raft’s new controller then gives the silent broker 200 ms more, whereas ZooKeeper has already expired its session.",
  },
  isolate: {
    label: "Isolation",
    lesson:
      "The node keeps running, but reaches no other server. As with a frozen node, both modes wait for 2 s from its last heartbeat, and Raft’s new controller for 200 ms more. The isolated node cannot commit anything, even while it still considers itself the controller.",
  },
  kill: {
    label: "Kill",
    lesson:
      "Kontiki’s Raft mode probes the node’s port, finds it closed, and skips the timeout. ZooKeeper still waits for the session to expire. The probe is not part of Raft: Apache Kafka in KRaft mode has none.",
  },
};
const FROM_MS = -500;
/** The clock stops this long after both producers have resumed. */
const TAIL_MS = 300;

export function FailoverPage({ pairs }: { pairs: readonly FailoverPair[] }) {
  usePictureStyle();
  const [pair, setPair] = useState(pairs[0]);
  if (pair === undefined) return null;
  return (
    <main class="failover stack">
      <h1>Raft and ZooKeeper: one failover, side by side</h1>
      <p>
        The node of the active controller fails while a producer writes to a partition that it leads. Both sides run
        Kontiki’s real code in its simulator.
      </p>
      <fieldset class="row">
        <legend>Fault</legend>
        {pairs.map((one) => (
          <label class="row">
            <input type="radio" name="fault" checked={one === pair} onChange={() => setPair(one)} />
            {FAULTS[one.fault].label}
          </label>
        ))}
      </fieldset>
      <p class="lesson">{FAULTS[pair.fault].lesson}</p>
      <Player key={pair.fault} pair={pair} />
      <p class="muted">
        This cluster has one partition, so loading takes milliseconds. With ZooKeeper it grows with the number of
        partitions, whereas a Raft standby already has the metadata: <code>kontiki compare --quick</code> measures that
        on real processes. Keys: <kbd>Space</kbd> plays and pauses, <kbd>←</kbd> and <kbd>→</kbd> move by steps.
      </p>
    </main>
  );
}

function Player({ pair }: { pair: FailoverPair }) {
  const { sides, steps, untilMs } = useMemo(() => {
    const sides = [
      { name: "Raft", failover: pair.raft, steps: stepsIn(pair.raft) },
      { name: "ZooKeeper", failover: pair.zookeeper, steps: stepsIn(pair.zookeeper) },
    ];
    const untilMs = Math.ceil(Math.max(...sides.flatMap(({ failover }) => failover.stageEndsMs)) + TAIL_MS);
    const steps = sides.flatMap((side) => side.steps).filter(({ atMs }) => atMs <= untilMs);
    return { sides, untilMs, steps: steps.sort((a, b) => a.atMs - b.atMs) };
  }, [pair]);
  const player = usePlayback({ fromMs: FROM_MS, untilMs }, steps, "guided");
  const { atMs } = player;
  const times = steps.map((one) => one.atMs);
  const step = (direction: 1 | -1) => player.jump(times, direction);
  useKeys({ " ": player.toggle, ArrowRight: () => step(1), ArrowLeft: () => step(-1) });
  const time = `${durationText(Math.abs(atMs))} ${atMs < 0 ? "before" : "after"} the fault`;
  return (
    <>
      <section class="card row clock" aria-label="Player">
        <button type="button" class="primary" onClick={player.toggle} aria-keyshortcuts="Space">
          {player.isPlaying ? "Pause" : "Play"}
        </button>
        <button type="button" onClick={() => step(-1)} aria-keyshortcuts="ArrowLeft">
          Back
        </button>
        <button type="button" onClick={() => step(1)} aria-keyshortcuts="ArrowRight">
          Step
        </button>
        <input
          type="range"
          aria-label="Time"
          aria-valuetext={time}
          min={FROM_MS}
          max={untilMs}
          value={atMs}
          onInput={(event) => player.seek(event.currentTarget.valueAsNumber)}
        />
        <span class="mono" role="timer">
          {time}
        </span>
      </section>
      <div class="sides">
        {sides.map((side) => (
          <Side {...side} atMs={atMs} />
        ))}
      </div>
      <StageBars sides={sides} atMs={atMs} untilMs={untilMs} />
    </>
  );
}

function Side(props: { name: string; failover: RecordedFailover; steps: readonly Step[]; atMs: number }) {
  const { name, failover, steps, atMs } = props;
  const frame = failover.recording.frames.findLast((one, i) => i === 0 || one.atMs <= atMs);
  const [picture] = frame === undefined ? [] : picturesOf(frame.moment);
  const acknowledged = failover.acknowledgedMs.filter((ms) => ms <= atMs).length;
  const isWaiting = atMs >= 0 && atMs < (failover.stageEndsMs.at(-1) ?? 0);
  return (
    <section class="card stack" aria-label={name}>
      <h2>{name}</h2>
      <p class={isWaiting ? "producer waiting" : "producer"}>
        Producer: {isWaiting ? "waiting" : "writing"}, {acknowledged} acknowledged
      </p>
      {picture && <Figure draw={picture.draw} />}
      <Captions step={steps.findLast((one) => one.atMs <= atMs)} isAnnounced start="Press Play, or go step by step." />
    </section>
  );
}

function stepsIn({ recording, stageEndsMs }: RecordedFailover): readonly Step[] {
  const resumed: Step = {
    atMs: stageEndsMs.at(-1) ?? 0,
    captions: [
      {
        kind: "event",
        text: "The controller has moved the partition’s leadership, and the new leader acknowledges a record.",
      },
    ],
  };
  return [...stepsOf(recording).filter((one) => !isRoutine(one)), resumed].sort((a, b) => a.atMs - b.atMs);
}
