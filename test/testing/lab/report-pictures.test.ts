/** The report draws a failover from the nodes' events. Results without such events still produce a report. */
import { expect, test } from "vitest";
import { recordedFailover } from "../../../src/testing/lab/compare/experiments/capture-failover-snapshots.js";
import { reportPage } from "../../../src/testing/lab/compare/report/html-page.js";
import { readResults } from "../../../src/testing/lab/compare/report/read-results.js";
import type { Results } from "../../../src/testing/lab/compare/benchmark-result-types.js";
import type { Moment, Span } from "../../../src/protocol/reports/quorum-view-types.js";
import { sampleResults } from "./sample-results.js";

const FAULT_MS = 1_700_000_000_000;
const span = (sinceMs: number, role: Span["role"], term = 0): Span => ({ fromMs: FAULT_MS + sinceMs, role, term });

function moment(controller: number, name: string): Moment {
  return {
    kind: "zookeeper",
    brokers: [
      { id: controller, absence: null, isFenced: false, state: { role: "controller", epoch: controller, server: 0 } },
    ],
    servers: [{ name, absence: null, mode: "leader", zxid: { epoch: 1, counter: 7 } }],
    znodes: { controller, epoch: controller, brokers: [controller] },
  };
}

const recorded = recordedFailover(
  {
    atMs: FAULT_MS - 1,
    moment: moment(1, "server 1"),
    lanes: [
      { id: 2, spans: [span(-900, "broker")] },
      { id: 1, spans: [span(-900, "broker"), span(-800, "controller", 1)] },
    ],
  },
  {
    atMs: FAULT_MS + 50,
    moment: moment(2, "<b>"),
    lanes: [{ id: 2, spans: [span(-900, "broker"), span(20, "loading", 2), span(30, "controller", 2)] }],
  },
  1,
  FAULT_MS,
);
const older = sampleResults(1);
const results: Results = { ...older, timelines: older.timelines.slice(0, 1).map((one) => ({ ...one, recorded })) };

test("each node's timeline starts with its role at the fault and ends at the last observation", () => {
  expect(recorded.lanes.map(({ spans }) => spans.map(({ fromMs, role }) => `${fromMs} ${role}`))).toEqual([
    ["-800 controller", "0 down", "50 unknown"],
    ["-900 broker", "20 loading", "30 controller", "50 unknown"],
  ]);
});

test("a saved failover is drawn, and its names are escaped", () => {
  const read = readResults(JSON.stringify(results));
  expect(read).toEqual(results);
  const page = reportPage(read as Results);
  expect(page).toContain("Broker 1 is the controller in epoch 1.");
  expect(page).toContain("broker 2 in epoch 2, from 30 ms");
  expect(page).toContain("Server &lt;b&gt; leads the ensemble");
  expect(page).not.toMatch(/NaN|undefined|Infinity|https?:/);
});

test("results of an older build have no pictures, and corrupt pictures are reported", () => {
  expect(reportPage(older)).not.toContain("in pictures");
  expect(readResults(JSON.stringify(results).replace('"loading"', '"king"'))).toEqual({
    wrong: expect.stringContaining("timelines[0].recorded.lanes[1].spans[1].role is not one of"),
  });
});
