/** The three tests of `kontiki perf`. Each uses the same connections for its warm-up and its measured phase. */
import { toHex } from "../../platform/base/bytes.js";
import { eachRecord } from "../../protocol/records/record-reader.js";
import { PrebuiltBatches, MARK } from "./prebuilt-batches.js";
import { Consumer } from "./consumer.js";
import type { Leaders, Range } from "./leaders.js";
import { LeaderConnections } from "./leader-connections.js";
import type { PerfOptions } from "./options.js";
import { type Phase, RECORD_OVERHEAD_BYTES } from "./test-durations-and-rates.js";
import { produce } from "./producer.js";
import { addLatencies, SendSchedule, type Slice } from "./send-schedule.js";
import { type Ending, Counters } from "./counters.js";

/** After producing has ended, an end-to-end test stops waiting if no record arrives for this long. */
const ARRIVAL_MS = 10_000;
const POLL_MS = 2;

export interface Test {
  /** @throws UserError */
  run(phase: Phase, tally: Counters): Promise<Ending>;
  close(): void;
}

export interface Bench {
  readonly leaders: Leaders;
  readonly options: PerfOptions;
  readonly isStopped: () => boolean;
}

/** Measures the latency until a record is acknowledged. */
export async function produceTest(bench: Bench): Promise<Test> {
  const { links, batches, scheduleOf } = await producerOf(bench);
  return {
    run: (phase, tally) =>
      produce({
        links,
        tally,
        schedule: scheduleOf(phase),
        acks: bench.options.acks,
        isStopped: bench.isStopped,
        batchOf: ({ count, takenMs }) => batches.plain(count, takenMs),
        onAcknowledged: (slice, batch, nowMs) => arrived(tally, slice, batch, nowMs),
      }),
    close: () => links.close(),
  };
}

/** Measures the latency of each fetch. */
export async function consumeTest(bench: Bench, ranges: ReadonlyMap<number, Range>): Promise<Test> {
  const consumer = new Consumer(bench.leaders, bench.options.connections, ranges);
  await consumer.links.open();
  return {
    run({ forMs, records }, tally) {
      consumer.rewind(); // the warm-up may have consumed the whole topic in one fetch
      const untilMs = bench.leaders.connectOptions.clock.nowMs() + forMs;
      return consumer.run({
        tally,
        isStopped: bench.isStopped,
        ending: (nowMs) => (tally.records >= records ? "records" : nowMs >= untilMs ? "time" : null),
        onFetched: (tookMs) => tally.latency.add(tookMs),
        onBatch(batch, { recordCount }) {
          tally.records += recordCount;
          tally.wireBytes += batch.length;
        },
      });
    },
    close: () => consumer.links.close(),
  };
}

/**
 * Measures the latency from producing a record to fetching it, on a single clock. Duplicates and other producers'
 * records are ignored.
 */
export async function endToEndTest(bench: Bench, ranges: ReadonlyMap<number, Range>): Promise<Test> {
  const { leaders, options, isStopped } = bench;
  const { clock, random } = leaders.connectOptions;
  const { links, batches, scheduleOf } = await producerOf(bench);
  const tails = new Map([...ranges].map(([partition, { end }]) => [partition, { start: end, end: Infinity }]));
  const consumer = new Consumer(leaders, options.connections, tails);
  await consumer.links.open();
  const awaited = new Map<string, Slice>();
  const prefix = toHex(random.bytes(4));
  let marks = 0;
  let lastMs = 0;
  let isClosed = false;
  /**
   * The current phase's counters. One consumer spans both phases, because a pending long-poll fetch cannot be
   * cancelled.
   */
  let current = new Counters();
  const consuming = consumer.run({
    get tally() {
      return current;
    },
    isStopped: () => isClosed,
    ending: () => null,
    onBatch(batch, _, nowMs) {
      for (const { headers } of eachRecord(batch)) {
        const mark = headers[0]?.key === MARK ? Buffer.from(headers[0].value ?? []).toString() : "";
        const slice = awaited.get(mark);
        if (slice === undefined) continue;
        awaited.delete(mark);
        arrived(current, slice, batch, (lastMs = nowMs));
      }
    },
  });
  const run = async (phase: Phase, tally: Counters) => {
    current = tally;
    const ending = await produce({
      links,
      tally,
      schedule: scheduleOf(phase),
      acks: options.acks,
      isStopped: () => isClosed || isStopped(),
      onAcknowledged: () => undefined,
      batchOf(slice) {
        const mark = `${prefix}-${marks++}`;
        awaited.set(mark, slice);
        return batches.marked(slice.count, mark);
      },
    });
    for (lastMs = clock.nowMs(); awaited.size > 0 && clock.nowMs() - lastMs < ARRIVAL_MS; await clock.sleep(POLL_MS))
      if (isClosed || isStopped()) return "stopped";
    for (const { count } of awaited.values()) tally.missing += count;
    awaited.clear();
    return ending;
  };
  return {
    run: (phase, tally) => Promise.race([run(phase, tally), consuming]),
    close() {
      isClosed = true;
      links.close();
      consumer.links.close();
    },
  };
}

async function producerOf({ leaders, options }: Bench) {
  const links = new LeaderConnections(leaders, options);
  const batches = new PrebuiltBatches(leaders.connectOptions, options);
  await links.open();
  const shape = {
    partitions: leaders.count,
    recordBytes: options.size + RECORD_OVERHEAD_BYTES,
    batchRecords: batches.maxRecords,
  };
  return {
    links,
    batches,
    scheduleOf: (phase: Phase) => new SendSchedule(phase, shape, leaders.connectOptions.clock.nowMs()),
  };
}

function arrived(tally: Counters, slice: Slice, batch: Uint8Array, nowMs: number): void {
  tally.records += slice.count;
  tally.wireBytes += batch.length;
  addLatencies(tally.latency, slice, nowMs);
}
