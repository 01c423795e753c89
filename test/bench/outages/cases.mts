/** The outages of the benchmark. Both systems undergo the same steps. */
import { cpSync, readFileSync, renameSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Stage } from "./stage.mts";

export const SYSTEMS = ["kontiki", "kafka"] as const;
export type System = (typeof SYSTEMS)[number];

/** A partition that accepts no write for this long counts as offline. */
export const LIMIT_MS = 30_000;

/** Null if the partition stayed offline. `undeleted` counts the deleted records that can be read again. */
export type Outcome = { readonly resumeMs: number; readonly lost: number; readonly undeleted: number } | null;

export interface Layout {
  /** Also the replication factor. */
  readonly brokers: number;
  readonly minIsr: number;
  /** Whether the brokers are the voters. Otherwise, node 4 is the only controller. */
  readonly isCombined: boolean;
  /** Kontiki acknowledges records before it syncs them, as Kafka always does. */
  readonly isLax?: boolean;
}

export interface Case extends Layout {
  readonly name: string;
  readonly title: string;
  play(stage: Stage): Promise<Outcome>;
}

/** Kafka's last broker cannot shut down cleanly without a controller, so most cases have a separate one. */
const THREE = { brokers: 3, minIsr: 2, isCombined: false };
const TWO = { brokers: 2, minIsr: 1, isCombined: false };

/** Broker 1 has the faulty disk, and meets broker 3 first, which left the ISR before the others. */
async function restartFaultyFirst(stage: Stage): Promise<Outcome> {
  stage.start(1, 3);
  await Promise.all([stage.becomesReady(1), stage.untilReady(3)]);
  return stage.measure(() => stage.start(2));
}

async function powerCut(stage: Stage): Promise<Outcome> {
  await stage.write(100);
  await stage.cutPower(4, 1, 2, 3);
  stage.start(1, 2);
  await sleep(2_000); // The survivors can then register before the controller misses broker 3.
  return stage.measure(() => stage.start(4));
}

async function replaceDisk(stage: Stage, id: number): Promise<void> {
  await stage.emptyDisk(id);
  stage.start(id);
}

export const CASES: readonly Case[] = [
  {
    name: "new-disk",
    title: "The leader is killed, and returns with an empty disk",
    ...THREE,
    isCombined: true,
    async play(stage) {
      await stage.write(100);
      await stage.kill(1);
      return stage.measure(() => replaceDisk(stage, 1));
    },
  },
  {
    name: "all-disks",
    title: "All disks are replaced, each when the previous node is ready",
    ...THREE,
    isCombined: true,
    async play(stage) {
      await stage.write(100);
      for (const id of [3, 2]) {
        await stage.stop(id);
        await replaceDisk(stage, id);
        if (!(await stage.becomesReady(id))) return null;
      }
      await stage.stop(1);
      await stage.emptyDisk(1);
      return stage.measure(() => stage.start(1));
    },
  },
  {
    name: "old-copy",
    title: "The last leader starts from an old copy of its disk",
    ...THREE,
    async play(stage) {
      const copy = `${stage.path(1)}-copy`;
      await stage.write(100);
      await stage.stop(1);
      cpSync(stage.path(1), copy, { recursive: true });
      stage.start(1);
      await stage.untilIsr([1, 2, 3]);
      await stage.write(100);
      await stage.stop(3, 2, 1);
      rmSync(stage.path(1), { recursive: true });
      renameSync(copy, stage.path(1));
      return restartFaultyFirst(stage);
    },
  },
  {
    name: "checkpoint",
    title: "The last leader's log start checkpoint is corrupt",
    ...THREE,
    async play(stage) {
      await stage.write(100);
      await stage.deleteOldest(50);
      await stage.stop(3, 2, 1);
      const file = stage.path(1, "log-start-offset-checkpoint");
      writeFileSync(file, readFileSync(file).fill("q", 4, 5));
      return restartFaultyFirst(stage);
    },
  },
  {
    name: "damaged-first",
    title: "After a power cut, a replica without its last batch starts 15 s early",
    ...THREE,
    async play(stage) {
      const segment = stage.path(3, "orders-0", "00000000000000000000.log");
      await stage.write(99);
      const { size } = statSync(segment);
      // The power cut comes before the next checkpoint, which would reveal the loss.
      const restore = stage.remember(3, "recovery-point-offset-checkpoint", "replication-offset-checkpoint");
      await stage.write(1);
      await stage.cutPower(1);
      await stage.untilIsr([2, 3]);
      await stage.cutPower(2);
      await stage.untilIsr([3]);
      await stage.cutPower(3);
      await stage.untilSessionExpires();
      restore();
      truncateSync(segment, size);
      stage.start(3);
      await sleep(15_000);
      return stage.measure(() => stage.start(1, 2));
    },
  },
  { name: "power-cut", title: "After a power cut, one broker never returns", ...THREE, play: powerCut },
  { name: "power-cut-min-1", title: "The same with `min.insync.replicas=1`", ...THREE, minIsr: 1, play: powerCut },
  {
    name: "kill",
    title: "Two replicas: `kill -9` after a burst, while the other is down",
    ...TWO,
    async play(stage) {
      await stage.createTopic("busy", 12);
      await stage.write(100);
      await stage.stop(2);
      await stage.untilIsr([1]);
      for (let i = 0; i < 34; i++) await stage.produce(".".repeat(i < 30 ? 100 : 40_000), "busy", 12);
      await sleep(2_000);
      await stage.kill(1);
      return stage.measure(() => stage.start(1));
    },
  },
  {
    name: "earlier-crash",
    title: "Two replicas: a restart after an earlier power cut, while the other is down",
    ...TWO,
    isLax: true,
    async play(stage) {
      await stage.write(100);
      await stage.cutPower(1);
      await stage.untilIsr([2]);
      stage.start(1);
      await stage.untilIsr([1, 2]);
      await stage.stop(2, 1);
      return stage.measure(() => stage.start(1));
    },
  },
  {
    name: "missing-directory",
    title: "One replica: its partition directory is missing",
    brokers: 1,
    minIsr: 1,
    isCombined: true,
    async play(stage) {
      await stage.write(100);
      await stage.stop(1);
      rmSync(stage.path(1, "orders-0"), { recursive: true });
      return stage.measure(() => stage.start(1));
    },
  },
];
