/** Recording does not change a run, and the recording describes what happened. */
import { beforeAll, describe, expect, test } from "vitest";
import { closeUp, electionsIn, roleHistoriesOf } from "../../../src/console/drawings/role-history.js";
import { picturesOf } from "../../../src/console/drawings/quorum-snapshot-helpers.js";
import { stepsOf } from "../../../src/console/drawings/playback-steps.js";
import { timeLine } from "../../../src/console/drawings/node-role-timeline.js";
import { PARTS } from "../../../src/testing/simulator/default-workload-and-invariants.js";
import { drawPlan } from "../../../src/testing/simulator/plan/random-plan.js";
import { readPlan } from "../../../src/testing/simulator/plan/read-saved-plan.js";
import type { Plan } from "../../../src/testing/simulator/plan/plan-schema.js";
import { type Parts, runPlan, type Watcher } from "../../../src/testing/simulator/run-plan.js";
import type { RunResult } from "../../../src/testing/simulator/run-types.js";
import { lessonPlan, requestTopics } from "../../../src/testing/simulator/watch/failover-demo-plan.js";
import { FrameRecorder } from "../../../src/testing/simulator/watch/frame-recorder.js";
import type { Recording } from "../../../src/protocol/reports/simulation-recording.js";
import { flawsOf } from "../../console/drawings/shapes.js";

const LONG_MS = 120_000;
const ABOUT = { title: "", command: "" };
const LESSON: Parts = { ...PARTS, workload: (run) => (requestTopics(run), PARTS.workload(run)) };
const fingerprint = ({ traceHash, diskHash, events }: RunResult) => ({ traceHash, diskHash, events });
const textsOf = (recording: Recording) =>
  stepsOf(recording).flatMap(({ captions }) => captions.map(({ text }) => text));

/** Runs the plan with several recorders attached. */
async function record(plan: Plan, recorders: readonly FrameRecorder[], parts: Parts) {
  const watcher: Watcher = {
    afterEvent: (...given) => recorders.forEach((one) => one.afterEvent(...given)),
    onFault: (...given) => {
      const ends = recorders.map((one) => one.onFault(...given));
      return (untilMs) => ends.forEach((end) => end(untilMs));
    },
  };
  const result = await runPlan(plan, parts, { watcher });
  return { result, recordings: recorders.map((one) => one.recording(result, ABOUT)) };
}

/** The messages that the recording must contain, in this order. */
const LESSONS = {
  raft: [
    /^A fault begins.*killed/,
    /requests pre-votes/,
    /begins term/,
    /votes for node \d in term/,
    /wins term/,
    /starts in term \d+, with a log/,
    /^A fault begins.*isolated/,
    /appends/,
    /wins term/,
    /drops entr/,
  ],
  zookeeper: [
    /^A fault begins.*killed/,
    /\/controller is deleted/,
    /raises the epoch to 2/,
    /reads all metadata/,
    /active controller, in epoch 2/,
    /^A fault begins.*isolated/,
    /active controller, in epoch 3/,
    /follows the controller of epoch 3/,
  ],
} as const;

describe.each(["raft", "zookeeper"] as const)("the default run on %s", (coordination) => {
  const plan = readPlan(JSON.stringify(lessonPlan(coordination)));
  let result: RunResult;
  let [whole, thinned, cut] = [] as Recording[] as [Recording, Recording, Recording]; // assigned in beforeAll
  beforeAll(async () => {
    const recorded = await record(plan, [new FrameRecorder(), new FrameRecorder(100), new FrameRecorder(12)], LESSON);
    result = recorded.result;
    [whole, thinned, cut] = recorded.recordings as [Recording, Recording, Recording];
  }, LONG_MS);

  test(
    "is the same without a recorder",
    async () => {
      expect(result.violations).toEqual([]);
      expect(fingerprint(await runPlan(plan, LESSON))).toEqual(fingerprint(result));
    },
    LONG_MS,
  );

  test("lasts under 30 s, and its recording has captions that describe two failovers", () => {
    expect(whole.endMs).toBeLessThan(30_000);
    expect(electionsIn(roleHistoriesOf(whole.frames))).toHaveLength(3);
    let texts = textsOf(whole);
    for (const pattern of LESSONS[coordination]) {
      expect(texts).toContainEqual(expect.stringMatching(pattern));
      texts = texts.slice(texts.findIndex((one) => pattern.test(one)));
    }
  });

  test("can be drawn at every moment", () => {
    const lanes = roleHistoriesOf(whole.frames);
    const pictures = [
      ...whole.frames.flatMap(({ moment }) => picturesOf(moment).map(({ draw }) => draw(320))),
      ...electionsIn(lanes).map((one) => timeLine({ kind: coordination, lanes, ...closeUp(one, whole.endMs) }, 320)),
    ];
    expect(pictures.flatMap(({ svg }) => flawsOf(svg))).toEqual([]);
  });

  test("over its frame limit drops log replication frames first, then the oldest frames, and says so", () => {
    expect(whole.omitted).toBeNull();
    expect(thinned.frames.length).toBeLessThanOrEqual(100);
    expect(thinned.omitted).toContain("Every change of a role is there");
    expect(roleHistoriesOf(thinned.frames)).toEqual(roleHistoriesOf(whole.frames));
    expect(cut.frames.length).toBeLessThanOrEqual(12);
    expect(cut.omitted).toContain("its beginning is left out");
    expect(cut.frames.at(-1)).toEqual(whole.frames.at(-1));
  });
});

test(
  "recording a simulation does not change its course, and an invariant violation ends the recording",
  async () => {
    const plan = drawPlan("watched", { nodes: 3, faults: ["kill-at-call", "freeze", "one-way"], faultsMs: 8_000 });
    const parts: Parts = {
      ...PARTS,
      invariants: (run) => [{ onEvent: () => void (run.sim.nowMs > 9_000 && run.violate("made-up", "for this test")) }],
    };
    const {
      result,
      recordings: [recording],
    } = await record(plan, [new FrameRecorder()], parts);
    expect(fingerprint(await runPlan(plan, parts))).toEqual(fingerprint(result));
    expect(recording?.violation).toEqual({ rule: "made-up", text: "for this test", atMs: recording?.endMs });
    expect(recording && textsOf(recording).at(-1)).toBe("Violation of made-up: for this test");
    expect(recording?.faults.length).toBeGreaterThan(0);
  },
  LONG_MS,
);
