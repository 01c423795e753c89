/** Corrupts or removes segment files of one node. The broker must recover without an operator. */
import {
  closeSync,
  fdatasyncSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { SeededRandom } from "../../../../src/testing/sim-host/seeded-random.js";
import { within } from "../commands.js";
import { type FaultInjector, NoEffect, one } from "../faults/fault-injector.js";
import type { ChaosNode } from "../node.js";

/** Covers one pass of the scrub over the default amount of old records, and the pauses before it. */
const REPAIR_MS = 600_000;
const SECTOR_BYTES = 512;

/** @param share a fraction from 0 (inclusive) to 1 (exclusive) */
const pick = (names: readonly string[], share: number): string | undefined => names[Math.floor(share * names.length)];

function closedSegment({ dataDirectory }: ChaosNode, partition: number, segment: number): string {
  const namesIn = (path: string, pattern: RegExp) => readdirSync(path).filter((name) => pattern.test(name));
  const directory = join(dataDirectory, pick(namesIn(dataDirectory, /^history-\d+$/).sort(), partition) ?? "");
  const closed = namesIn(directory, /^\d+\.log$/).sort();
  const name = pick(closed.slice(0, -1), segment);
  if (name === undefined) throw new NoEffect("the partition has no closed segment");
  return join(directory, name);
}

function invertSector(path: string, share: number): void {
  const content = readFileSync(path);
  const position = Math.floor((share * content.length) / SECTOR_BYTES) * SECTOR_BYTES;
  const sector = content.subarray(position, position + SECTOR_BYTES).map((byte) => ~byte);
  const file = openSync(path, "r+");
  writeSync(file, sector, 0, sector.length, position);
  fdatasyncSync(file);
  closeSync(file);
}

const shorten = (path: string, share: number) => truncateSync(path, Math.floor(share * statSync(path).size));
const remove = (path: string) => rmSync(path);

async function repairsOf(node: ChaosNode): Promise<number> {
  const metrics = (await (await node.http("/metrics", 5_000))?.text()) ?? "";
  return Number(/^kontiki_repairs_total\S* (\S+)$/m.exec(metrics)?.[1]);
}

function segmentFault(name: string, apply: (path: string, share: number) => void): FaultInjector {
  return {
    ...{ name, lane: "damage", needs: [], damages: true, forMs: [0, 0], afterMs: 15_000, nodes: one },
    with: (draws) => ({
      ...{ partition: draws.fraction(), segment: draws.fraction(), position: draws.fraction() },
      restarts: draws.below(2) === 0,
    }),
    async inject({ cluster, damage }, { nodes: [id = 0], with: { partition, segment, position, restarts } }) {
      const against = await damage.mayDamage(id);
      if (against !== null) throw new NoEffect(against);
      const node = cluster.node(id);
      const path = closedSegment(node, Number(partition), Number(segment));
      const before = restarts === true ? 0 : await repairsOf(node);
      if (Number.isNaN(before)) throw new NoEffect("the node does not serve its metrics");
      damage.declare(id);
      if (restarts === true) await node.kill();
      apply(path, Number(position));
      if (restarts === true) await node.serve();
      const file = path.slice(node.dataDirectory.length + 1);
      const isRepaired = await within(REPAIR_MS, async () => ((await repairsOf(node)) > before ? true : null), 5_000);
      if (isRepaired === null) throw new Error(`node ${id} has not repaired ${file} in ${REPAIR_MS / 60_000} minutes`);
      return `${file} was repaired`;
    },
  };
}

/** The files of a partition that a broker can rebuild from its log, or from another replica. */
const DERIVED = /-\d+\/(\d+\.(index|timeindex|txnindex|snapshot|producers)|leader-epoch-checkpoint)$/;
const DERIVED_SHARE = 0.1;

/** Damages a share of these files in all partitions of a killed node. The clients' checks show any effect. */
const DERIVED_FILES: FaultInjector = {
  ...{ name: "damaged-indexes", lane: "damage", needs: [], damages: true, forMs: [0, 0], afterMs: 15_000, nodes: one },
  with: (draws) => ({ seed: draws.below(1e9) }),
  async inject({ cluster, damage }, { nodes: [id = 0], with: { seed } }) {
    const against = await damage.mayDamage(id);
    if (against !== null) throw new NoEffect(against);
    const node = cluster.node(id);
    const draws = SeededRandom.from(String(seed));
    damage.declare(id);
    await node.kill();
    const paths = readdirSync(node.dataDirectory, { recursive: true, encoding: "utf8" })
      .filter((name) => DERIVED.test(name) && draws.chance(DERIVED_SHARE))
      .map((name) => join(node.dataDirectory, name));
    for (const path of paths) draws.pick([invertSector, shorten, remove])(path, draws.fraction());
    await node.serve();
    if (paths.length === 0) throw new NoEffect("no file was selected");
    return `${paths.length} indexes, snapshots and checkpoints were corrupted, shortened or removed`;
  },
};

export const SEGMENT_FAULTS: readonly FaultInjector[] = [
  segmentFault("corrupt-segment", invertSector),
  segmentFault("short-segment", shorten),
  segmentFault("missing-segment", remove),
  DERIVED_FILES,
];
