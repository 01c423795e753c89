/** Converts a simulation recording into playback steps, with captions that explain what happened and why. */
import type { Moment } from "../../protocol/reports/quorum-view-types.js";
import type { RecordedFault, Recording } from "../../protocol/reports/simulation-recording.js";
import { electable } from "./quorum-snapshot-helpers.js";
import { raftCaptions } from "./raft-captions.js";
import { capital, type Caption } from "./caption-text.js";
import { zookeeperCaptions } from "./zookeeper-captions.js";

export interface Step {
  readonly atMs: number;
  readonly captions: readonly Caption[];
}

/** Descriptions of fault kinds. The first matching pattern wins, and a kind without a match is shown by name. */
const FAULT_TEXTS: readonly (readonly [kind: RegExp, text: string])[] = [
  [/^(kill|zookeeper-killed)$/, "killed"],
  [/^kill-/, "to be killed during an operation"],
  [/power/, "without power"],
  [/freeze|frozen/, "frozen"],
  [/^isolate|isolated/, "isolated"],
  [/^cut-from/, "isolated from ZooKeeper"],
  [/^halves/, "partitioned from the other half"],
  [/^(bridge|ring|one-way)$/, "some links are cut"],
  [/^flapping/, "links are flapping"],
  [/^controlled-stop/, "shut down cleanly"],
  [/^lying-disk/, "the disk loses data despite fsync"],
];

export function faultText({ kind, targets }: RecordedFault): string {
  return `${capital(targets)}: ${FAULT_TEXTS.find(([pattern]) => pattern.test(kind))?.[1] ?? kind.replaceAll("-", " ")}`;
}

/** Returns one step for each timestamp that has captions, in time order. */
export function stepsOf({ frames, faults, violation }: Recording): readonly Step[] {
  const steps = new Map<number, readonly Caption[]>();
  const add = (atMs: number, captions: readonly Caption[]) => {
    if (captions.length > 0) steps.set(atMs, [...(steps.get(atMs) ?? []), ...captions]);
  };
  for (const fault of faults) {
    add(fault.fromMs, [{ kind: "fault", text: `A fault begins (${faultText(fault)}).` }]);
    if (fault.untilMs !== null) add(fault.untilMs, [{ kind: "fault", text: `A fault ends (${faultText(fault)}).` }]);
  }
  for (const [i, { atMs, moment }] of frames.entries()) {
    const before = frames[i - 1]?.moment;
    if (before !== undefined) add(atMs, captionsOf(before, moment));
  }
  if (violation !== null)
    add(violation.atMs, [{ kind: "violation", text: `Violation of ${violation.rule}: ${violation.text}` }]);
  return [...steps].map(([atMs, captions]) => ({ atMs, captions })).sort((a, b) => a.atMs - b.atMs);
}

export function isRoutine({ captions }: Step): boolean {
  return captions.every(({ kind }) => kind === "routine");
}

export function captionsOf(before: Moment, moment: Moment): readonly Caption[] {
  const own =
    before.kind === "raft" && moment.kind === "raft"
      ? raftCaptions(before, moment)
      : before.kind === "zookeeper" && moment.kind === "zookeeper"
        ? zookeeperCaptions(before, moment)
        : [];
  const all = [...ended(before, moment), ...own, ...fencings(before, moment)];
  return [...all.filter(({ kind }) => kind !== "routine"), ...all.filter(({ kind }) => kind === "routine")];
}

function ended(before: Moment, moment: Moment): readonly Caption[] {
  const [who, lesson] =
    moment.kind === "raft"
      ? ["node", "The quorum stays available as long as a majority of its voters are running and can reach each other."]
      : ["broker", "ZooKeeper considers a broker alive until its session expires."];
  return electable(moment)
    .filter(
      ({ id, absence }) =>
        absence === "down" && electable(before).some((one) => one.id === id && one.absence !== "down"),
    )
    .map(({ id }) => ({ kind: "event", text: `The process of ${who} ${id} has ended.`, lesson }));
}

function fencings(before: Moment, { brokers }: Moment): readonly Caption[] {
  return brokers.flatMap(({ id, isFenced }): readonly Caption[] => {
    const was = before.brokers.find((one) => one.id === id)?.isFenced ?? null;
    if (was === null || isFenced === null || was === isFenced) return [];
    return isFenced
      ? [
          {
            kind: "event",
            text: `The controller fences broker ${id}.`,
            lesson:
              "The broker leaves the ISRs. Partitions that it still leads get new leaders, if another replica is eligible.",
          },
        ]
      : [{ kind: "routine", text: `Broker ${id} has caught up, and may lead partitions.` }];
  });
}
