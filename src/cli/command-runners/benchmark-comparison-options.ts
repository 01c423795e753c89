/** The options of `kontiki compare`. */
import type { CompareOptions } from "../../testing/lab/compare/comparison.js";
import { FAULTS, type Fault } from "../../testing/lab/compare/experiments/fault-list.js";
import { FAULT_ARMS, METRICS, type MetricId } from "../../testing/lab/compare/benchmark-result-types.js";
import { UsageError } from "../../client/cluster/errors.js";
import { VERSION } from "../../client/connection/version.js";

export interface CompareGiven {
  readonly arms?: readonly string[];
  readonly zookeeper: string;
  /** "3", or "5-12" */
  readonly rounds?: string;
  readonly profile: CompareOptions["profile"];
  readonly metrics?: readonly string[];
  readonly faults?: readonly string[];
  readonly kills?: string;
  readonly full?: boolean;
  readonly quick?: boolean;
  readonly partitions?: readonly string[];
}

const ROUNDS = { usual: "2", full: "5-12" };
const QUICK = { rounds: "1", metrics: ["controller-failover"], partitions: ["100", "10000"] };
const SIZED: readonly MetricId[] = ["controller-failover", "controlled-shutdown", "broker-restart"];
const PARTITIONS = { step: 10, max: 1_000_000 };

/** @throws UsageError */
export function compareOptions(typed: CompareGiven): CompareOptions {
  const given = typed.quick === true ? { ...QUICK, ...typed } : typed;
  const isFull = given.full === true;
  const zookeeper = given.arms?.includes("zookeeper") === true && given.zookeeper === "none" ? "auto" : given.zookeeper;
  const usual = FAULT_ARMS.filter((arm) => arm !== "zookeeper" || zookeeper !== "none").filter(
    (arm) => arm !== "raft-separate" || isFull || given.faults !== undefined,
  );
  const arms = given.arms === undefined ? usual : given.arms.map((name) => oneOf(FAULT_ARMS, name, "--arms"));
  if (arms.length < 2)
    throw new UsageError(
      "--arms: list at least two configurations; a configuration listed twice is compared with itself",
    );
  const metrics = given.metrics?.map((name): MetricId => oneOf(METRIC_IDS, name, "--metrics")) ?? null;
  const hasFaults = given.faults !== undefined || (metrics === null && given.kills === undefined);
  if (given.arms?.includes("raft-separate") === true && !hasFaults)
    throw new UsageError(
      "--arms: raft-separate is only used in fault benchmarks; add --faults, or remove raft-separate",
    );
  const isSized = metrics?.some((id) => SIZED.includes(id)) ?? (given.faults ?? given.kills) === undefined;
  if (typed.partitions !== undefined && !isSized)
    throw new UsageError("--partitions: applies to none of the selected benchmarks; add --metrics controller-failover");
  if (zookeeper !== "auto" && zookeeper !== "none") throw new UsageError("--zookeeper: must be auto or none");
  return {
    arms,
    ...readRounds(given.rounds ?? (isFull ? ROUNDS.full : ROUNDS.usual)),
    isRepeated: given.rounds !== undefined,
    profile: given.profile,
    isFull,
    metrics,
    faults: readFaults(given.faults ?? []),
    kills: given.kills === undefined ? 0 : readKills(given.kills),
    ...(given.partitions !== undefined && { sizes: readSizes(given.partitions) }),
    version: VERSION,
  };
}

function readRounds(text: string): Pick<CompareOptions, "minRounds" | "rounds"> {
  const [, min = "0", max = min] = /^(\d{1,4})(?:-(\d{1,4}))?$/.exec(text) ?? [];
  const [minRounds, rounds] = [Number(min), Number(max)];
  if (minRounds >= 1 && rounds >= minRounds) return { minRounds, rounds };
  throw new UsageError(`--rounds: must be a positive number, or a range such as ${ROUNDS.full}`);
}

function readFaults(names: readonly string[]): readonly Fault[] {
  const ids = names.map((name) => oneOf(["all", ...FAULTS.map(({ id }) => id)], name, "--faults"));
  return FAULTS.filter(({ id }) => ids.includes(id) || ids.includes("all"));
}

function readSizes(texts: readonly string[]): readonly number[] {
  const sizes = texts.map((text) => (/^[1-9]\d*$/.test(text) ? Number(text) : NaN));
  if (sizes.every((size) => size % PARTITIONS.step === 0 && size <= PARTITIONS.max)) return sizes.sort((a, b) => a - b);
  throw new UsageError(
    `--partitions: must be multiples of ${PARTITIONS.step} up to ${PARTITIONS.max}, without thousands separators, such as 100,50000`,
  );
}

function readKills(text: string): number {
  if (/^[1-9]\d{0,2}$/.test(text)) return Number(text);
  throw new UsageError("--kills: must be a number from 1 to 999");
}

const METRIC_IDS = METRICS.map(({ id }) => id);

function oneOf<Name extends string>(names: readonly Name[], text: string, option: string): Name {
  const found = names.find((name) => name === text);
  if (found === undefined) throw new UsageError(`${option}: ${text} is not one of ${names.join(", ")}`);
  return found;
}
