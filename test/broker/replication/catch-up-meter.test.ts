import { expect, test } from "vitest";
import { CatchUpMeter } from "../../../src/broker/replication/catch-up-meter.js";

/** Records have 100 bytes below offset 1,000, and 10 bytes from there on. */
class Log {
  end = 2_000;
  get segments() {
    return [
      { base: 0, next: 1_000, bytes: 100_000 },
      { base: 1_000, next: this.end, bytes: 10 * (this.end - 1_000) },
    ];
  }
}

/** Takes one sample per second. */
function after(seconds: number, sample: (meter: CatchUpMeter, second: number) => void) {
  const meter = new CatchUpMeter(0);
  for (let second = 0; second <= seconds; second++) {
    sample(meter, second);
    meter.finishSample(1_000 * second);
  }
  return meter.report;
}

test.each([
  [0, 100_000],
  [50, 210_000],
  [100, -1],
])("while producers add %i records/s, the remaining time is %i ms", (perSecond, remainingMs) => {
  const log = new Log();
  const report = after(10, (meter, second) => {
    log.end = 2_000 + perSecond * second;
    meter.add(log, 10 * second);
  });
  expect(report).toMatchObject({ bytesPerSecond: 1_000, remainingMs, idleMs: 0 });
});

test("a partition that waits for its turn does not count as stalled", () => {
  const [waiting, copied] = [new Log(), new Log()];
  const report = after(60, (meter, second) => {
    meter.add(waiting, 0);
    meter.add(copied, second);
  });
  expect(report).toMatchObject({ partitions: 2, idleMs: 0 });
});

test("small partitions that join the ISR between two samples are progress", () => {
  const logs = Array.from({ length: 100 }, () => new Log());
  const report = after(60, (meter, second) =>
    logs.forEach((log, i) => (i < second ? meter.joined(log) : meter.add(log, 1_999))),
  );
  expect(report).toMatchObject({ partitions: 40, idleMs: 0, remainingMs: 40_000 });
});

test("data that a follower had before its first fetch does not count as copied", () => {
  const log = new Log();
  const report = after(20, (meter, second) => meter.add(log, second < 5 ? -1 : 1_500));
  expect(report).toMatchObject({ lagBytes: 5_000, bytesPerSecond: 0, idleMs: 15_000 });
});

test("a response that took 25 s does not inflate the rate afterwards", () => {
  const log = new Log();
  const report = after(50, (meter, second) => meter.add(log, second < 25 ? 0 : 10 * second));
  expect(report.bytesPerSecond).toBe(1_000);
});
