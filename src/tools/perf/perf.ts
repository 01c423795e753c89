/**
 * `kontiki perf`: benchmarks any Kafka cluster from the local machine.
 *
 *     plan ──▶ create topic ──▶ tests (warm-up, measured phase) ──▶ delete topic ──▶ report
 *                                 schedule ─▶ producer ─┐
 *                                             consumer ─┴─ connections ── leaders
 */
import { thousands } from "../../platform/base/plurals.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { initCodecs } from "../../protocol/records/compression-codecs.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError, Retriable } from "../../client/cluster/errors.js";
import type { ProgressLine } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { sizeText } from "../../platform/format/sizes.js";
import { Leaders } from "./leaders.js";
import type { PerfOptions, TestName } from "./options.js";
import { type Phase, type Plan, planOf, type TestPlan, WARM_UP_SHARE } from "./test-durations-and-rates.js";
import { msText, perfReport } from "./format-benchmark-report.js";
import { resultOf, type TestResult } from "./json-test-result.js";
import { type Ending, Counters } from "./counters.js";
import { type Bench, consumeTest, endToEndTest, produceTest, type Test } from "./benchmarks.js";
import { chooseTopic, create, freeBytes, remove, type Topic } from "./topic.js";

const PROGRESS_MS = 250;
const PINGS = 5;

export interface Surroundings {
  readonly line: Pick<ProgressLine, "show" | "warn">;
  /** Returns true after Ctrl-C. */
  readonly isStopped: () => boolean;
  /** Returns this thread's total busy time so far. */
  readonly busyMs: () => number;
  /** Called before a temporary topic is created. */
  readonly onTemporary?: (topic: string) => void;
}

/** @throws UserError if nothing could be measured */
export async function perf(client: KafkaClient, options: PerfOptions, around: Surroundings): Promise<CommandResult> {
  await initCodecs();
  const topic = await chooseTopic(client, options);
  const produces = options.tests.includes("produce") || (topic.isOwn && options.tests.includes("consume"));
  const writes = produces || options.tests.includes("end-to-end");
  const plan = planOf(options, writes ? await freeBytes(client) : null, produces);
  const roundTripMs = await roundTrip(client);
  const leaders = new Leaders(client, topic.name);
  const run = new Run({ leaders, options, isStopped: around.isStopped }, topic, around);
  let isToRemove = false;
  let id: Uuid | undefined;
  let failure: UserError | null = null;
  let leftBecause: string | null = null;
  try {
    if (topic.isOwn && !around.isStopped()) {
      if (options.keep !== true) around.onTemporary?.(topic.name);
      id = await create(client, topic, options).catch((error: unknown) => {
        // After a retriable error the topic may exist. Delete it only if its name was generated, because a
        // user-specified name may belong to another topic.
        isToRemove = error instanceof Retriable && options.topic === undefined;
        throw error;
      });
      isToRemove = options.keep !== true;
    }
    await run.all(plan, produces);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    if (!around.isStopped()) failure = error;
  } finally {
    if (isToRemove) leftBecause = await remove(leaders, id);
    leaders.close();
  }
  const left =
    leftBecause === null ? null : `${leftBecause}; "kontiki topics delete ${topic.name}" removes the temporary topic`;
  if (failure !== null && run.results.every((one) => one.records === 0))
    throw new UserError(left === null ? failure.message : `${failure.message}\n  ${left}`, failure.fault);
  return perfReport({
    topic: { ...topic, isRemoved: isToRemove && left === null },
    options,
    limitBytes: writes ? plan.limitBytes : 0,
    roundTripMs,
    results: run.results,
    isStopped: around.isStopped(),
    failures: [failure?.message ?? null, left].filter((one) => one !== null),
  });
}

/** Measures the minimum round-trip time over several small requests. */
async function roundTrip(client: KafkaClient): Promise<number> {
  const { clock } = client.connectOptions;
  let minMs = Infinity;
  for (let i = 0; i < PINGS; i++) {
    const sentMs = clock.nowMs();
    await client.metadata([]);
    minMs = Math.min(minMs, clock.nowMs() - sentMs);
  }
  return minMs;
}

class Run {
  readonly results: TestResult[] = [];

  constructor(
    readonly bench: Bench,
    readonly topic: Topic,
    readonly around: Surroundings,
  ) {}

  async all(plan: Plan, produces: boolean): Promise<void> {
    const { bench } = this;
    const { leaders, options, isStopped } = bench;
    if (produces && !isStopped()) {
      await leaders.ranges(isStopped); // wait for the new topic's leaders
      await this.#test("produce", plan.produce, await produceTest(bench));
    }
    if (options.tests.includes("consume") && !isStopped()) {
      const ranges = await leaders.ranges(isStopped);
      const stored = [...ranges.values()].reduce((sum, { start, end }) => sum + end - start, 0);
      if (stored === 0) throw new UserError(`topic ${leaders.topic} has no records to consume`);
      const { warmUp, measured } = plan.consume;
      const records = Math.min(warmUp.records, Math.floor(stored * WARM_UP_SHARE));
      await this.#test("consume", { warmUp: { ...warmUp, records }, measured }, await consumeTest(bench, ranges));
    }
    if (options.tests.includes("end-to-end") && !isStopped())
      await this.#test("end-to-end", plan.endToEnd, await endToEndTest(bench, await leaders.ranges(isStopped)));
  }

  async #test(name: TestName, { warmUp, measured }: TestPlan, test: Test): Promise<void> {
    const { leaders, options, isStopped } = this.bench;
    const { clock } = leaders.connectOptions;
    try {
      if (warmUp.records > 0) await this.#phase(`${name}: warming up`, test, warmUp, new Counters());
      if (isStopped()) return;
      const tally = new Counters();
      const [beganMs, busyMs, changes] = [clock.nowMs(), this.around.busyMs(), leaders.changes];
      let ending: Ending = "failed";
      try {
        ending = await this.#phase(name, test, measured, tally);
      } finally {
        const tookMs = clock.nowMs() - beganMs;
        const size = name !== "consume" || this.topic.isOwn ? options.size : null;
        const busy = (this.around.busyMs() - busyMs) / tookMs;
        const leaderChanges = leaders.changes - changes;
        if (options.tests.includes(name))
          this.results.push(resultOf(name, measured, tally, { ending, tookMs, size, busy, leaderChanges }));
      }
    } finally {
      test.close();
    }
  }

  async #phase(title: string, test: Test, phase: Phase, tally: Counters): Promise<Ending> {
    const { clock } = this.bench.leaders.connectOptions;
    const beganMs = clock.nowMs();
    const show = () => {
      if (!this.bench.isStopped()) this.around.line.show(() => progressText(title, tally, clock.nowMs() - beganMs));
      timer = clock.after(PROGRESS_MS, show);
    };
    let timer = clock.after(PROGRESS_MS, show);
    return test.run(phase, tally).finally(() => timer.cancel());
  }
}

function progressText(title: string, { records, wireBytes, latency, retries }: Counters, ms: number): string {
  const p99 = latency.percentiles()?.p99;
  return [
    `${title}, ${Math.floor(ms / 1_000)} s: ${thousands(Math.round((records * 1_000) / ms))} records/s`,
    `${sizeText((wireBytes * 1_000) / ms)}/s`,
    ...(p99 === undefined ? [] : [`p99 ${msText(p99)} ms`]),
    ...(retries === 0 ? [] : [`${thousands(retries)} retries`]),
  ].join(", ");
}
