import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { SeededRandom } from "../../../src/testing/sim-host/seeded-random.js";
import {
  compare,
  difference,
  interval,
  median,
  type Sample,
  scatterOf,
} from "../../../src/testing/lab/compare/summary/statistics.js";

const samples = (...values: readonly number[]): readonly Sample[] =>
  values.map((value, i) => ({ round: i + 1, value }));
const values = (count: { minLength: number; maxLength: number }) =>
  fc.array(fc.double({ min: 0.001, max: 1e6, noNaN: true }), count);

test("the median of an even number of values lies between the middle two", () => {
  expect([median([3]), median([9, 1]), median([5, 1, 9]), median([4, 1, 2, 100])]).toEqual([3, 5, 5, 3]);
});

test("the confidence interval is Student's: 4.303 standard errors for three values, infinite for one", () => {
  const { middle, halfWidth } = interval([1, 2, 3]);
  expect(middle).toBe(2);
  expect(halfWidth).toBeCloseTo(4.303 / Math.sqrt(3), 6);
  expect(interval([7])).toEqual({ middle: 7, halfWidth: Infinity });
});

test("a slowdown of a whole round counts neither as a difference nor as noise", () => {
  const found = compare(samples(100, 300, 200), samples(150, 450, 300), []);
  expect(found).toMatchObject({ outcome: "more" });
  expect(found.ratio).toBeCloseTo(1.5, 9);
  expect(found.noise).toBeCloseTo(0.02, 9);
});

test("variants measured in different repetitions are compared using the variance of both", () => {
  const late = samples(200, 210, 190).map(({ round, value }) => ({ round: round + 10, value }));
  expect(compare(samples(100, 105, 95), late, []).outcome).toBe("more");
  expect(compare(samples(190, 220, 205), late, []).outcome).toBe("alike");
  expect(difference(samples(1), late).halfWidth).toBe(Infinity);
});

describe("for any measurements,", () => {
  test("a series compared with itself shows no difference", async () => {
    await fc.assert(
      fc.property(values({ minLength: 2, maxLength: 12 }), (all) => {
        expect(compare(samples(...all), samples(...all), [])).toMatchObject({ outcome: "alike" });
      }),
    );
  });

  test("a tenfold difference is significant if rounds vary by up to a quarter", async () => {
    const near = fc.array(fc.double({ min: 0.8, max: 1.25, noNaN: true }), { minLength: 6, maxLength: 24 });
    await fc.assert(
      fc.property(near, (factors) => {
        const half = Math.floor(factors.length / 2);
        const first = samples(...factors.slice(0, half).map((one) => one * 50));
        const second = samples(...factors.slice(half, 2 * half).map((one) => one * 500));
        expect(compare(first, second, []).outcome).toBe("more");
        expect(compare(second, first, []).outcome).toBe("less");
      }),
    );
  });

  test("a single round leaves the comparison open", async () => {
    await fc.assert(
      fc.property(
        fc.double({ min: 0, max: 1e9, noNaN: true }),
        fc.double({ min: 0, max: 1e9, noNaN: true }),
        (a, b) => {
          expect(compare(samples(a), samples(b), [])).toMatchObject({ outcome: "open", noise: null });
        },
      ),
    );
  });

  test("the result is exactly the same for any order of rounds", async () => {
    const pairs = fc.array(
      fc.tuple(fc.double({ min: 1, max: 1e4, noNaN: true }), fc.double({ min: 1, max: 1e4, noNaN: true })),
      {
        minLength: 1,
        maxLength: 12,
      },
    );
    const both = pairs.chain((all) => fc.tuple(fc.constant(all), fc.shuffledSubarray(all, { minLength: all.length })));
    const compared = (all: readonly (readonly [number, number])[]) =>
      compare(samples(...all.map(([a]) => a)), samples(...all.map(([, b]) => b)), []);
    await fc.assert(
      fc.property(both, ([all, shuffled]) => {
        expect(compared(shuffled)).toEqual(compared(all));
      }),
    );
  });
});

test("a difference between two runs of the same cluster variant raises the noise estimate", () => {
  const [first, second] = [samples(100, 101, 99, 100), samples(120, 121, 119, 120)];
  expect(compare(first, second, []).outcome).toBe("more");
  expect(compare(first, second, [0.3, -0.4, 0.35, -0.2]).outcome).toBe("alike");
});

test("a zero baseline gives a difference, not a ratio", () => {
  expect(compare(samples(0, 0, 0), samples(300, 310, 290), [])).toEqual({ ratio: null, noise: null, outcome: "more" });
  expect(compare(samples(0, 0, 0), samples(0, 0, 0), [])).toEqual({ ratio: null, noise: null, outcome: "alike" });
  expect(compare(samples(0, 0, 0), samples(0, 300, 0), []).outcome).toBe("alike");
});

test("equal arms are reported as different in about 5 % of the trials", () => {
  let wrong = 0;
  const trials = 2_000;
  const random = SeededRandom.from("equals");
  const bell = () => Array.from({ length: 12 }, () => random.fraction()).reduce((sum, one) => sum + one, -6);
  for (let i = 0; i < trials; i++) {
    const rounds = () => samples(...Array.from({ length: 3 + (i % 10) }, () => 1_000 * Math.exp(0.1 * bell())));
    if (compare(rounds(), rounds(), []).outcome !== "alike") wrong++;
  }
  expect(wrong / trials).toBeGreaterThan(0.03);
  expect(wrong / trials).toBeLessThan(0.065);
});

test("two rounds can show a difference if the metric's other cases give the variance", () => {
  const [raft, zookeeper] = [samples(220, 260), samples(2_500, 9_000)];
  expect(compare(raft, zookeeper, []).outcome).toBe("alike");
  const scatter = scatterOf(Array.from({ length: 10 }, (_, i) => [0.1, i % 2 === 0 ? 0.3 : -0.1]));
  expect(scatter.freedom).toBe(10);
  expect(compare(raft, zookeeper, [], scatter)).toMatchObject({ outcome: "more" });
  const wild = compare(samples(2_100, 13_700), samples(2_600, 2_500), [], scatter);
  expect(wild.outcome).toBe("alike"); // a case with more variance than the others uses its own variance
});
