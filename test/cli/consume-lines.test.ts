/** The output of `kontiki consume` on a terminal and in a pipe, and the partition assignment of its group. */
import { expect, test } from "vitest";
import { type LineOptions, linesFor } from "../../src/cli/command-runners/consume.js";
import { visibleBytes } from "../../src/platform/base/escape-control-characters.js";
import { parseTime, withDay } from "../../src/platform/format/times.js";
import { assign } from "../../src/tools/records/assignors.js";
import type { Consumed } from "../../src/tools/records/consume.js";
import { lineFormat } from "../../src/tools/records/consume-format-string.js";
import { drawsFrom } from "../draws.js";

const ACTING = "\u001b[2J\u0007\0\r\u007f\u009b\u202e\u2066";
const SHOWN = String.raw`\u001b[2J\u0007\u0000\u000d\u007f\u009b\u202e\u2066`;
const plain = {
  topic: "t",
  partition: 2,
  offset: 7,
  timestamp: 1_000,
  key: null,
  value: Buffer.from("é"),
  headers: [],
};
const bytes = Buffer.from(ACTING);
const acting = { ...plain, key: bytes, value: bytes, headers: [{ key: ACTING, value: bytes }] };
const line = (record: Consumed, options: LineOptions, where: "terminal" | "pipe" = "pipe") =>
  Buffer.from(linesFor(options, where === "terminal")(record)).toString();

test("a format string supports kcat's tokens", () => {
  const format = lineFormat(String.raw`%t %p %o %T [%k] %K %s %S %h 100%%\t\x41\\n\n`);
  const headers = [
    { key: "a", value: Buffer.from("1") },
    { key: "b", value: null },
  ];
  expect(line({ ...plain, headers }, { format })).toBe("t 2 7 1000 [] -1 é 2 a=1,b=NULL 100%\tA\\n\n");
  expect(line(plain, { format: lineFormat("%k"), nullMarker: "-" })).toBe("-");
  expect(() => lineFormat("%v")).toThrow(/^%v is not a format token: .*%s value/);
  expect(() => lineFormat("%s%")).toThrow("% is not a format token");
  expect(() => lineFormat("json")).toThrow("use --json");
});

test("on a terminal, control characters are escaped in records but not in the format string", () => {
  const format = lineFormat(String.raw`\x1b[1m%k %s %h`);
  expect(line(acting, { keySeparator: "\t" }, "terminal")).toBe(`${SHOWN}\t${SHOWN}\n`);
  expect(line(acting, { format }, "terminal")).toBe(`\u001b[1m${SHOWN} ${SHOWN} ${SHOWN}=${SHOWN}`);
  const json = line(acting, { json: true }, "terminal");
  expect(json).toMatch(/^[ -~]+\n$/);
  expect(JSON.parse(json)).toEqual(JSON.parse(line(acting, { json: true })));
});

test("a pipe gets the raw bytes, and so does a terminal with --raw", () => {
  expect(line(acting, {})).toBe(`${ACTING}\n`);
  expect(line(acting, { raw: true })).toBe(ACTING);
  expect(line(acting, { raw: true }, "terminal")).toBe(`${ACTING}\n`);
  expect(line(acting, { raw: true, format: lineFormat("%k") }, "terminal")).toBe(ACTING);
});

test("no byte sequence reaches a terminal as a control code, and plain text is unchanged", () => {
  const draw = drawsFrom(1);
  for (let i = 0; i < 2_000; i++)
    expect(visibleBytes(Uint8Array.from({ length: 8 }, () => draw(256)))).not.toMatch(
      /[^\P{Cc}\n\t]|\p{Bidi_Control}|\ufffd/u,
    );
  expect(visibleBytes(Buffer.concat([Buffer.from("ä€👩‍🔧\tשלום\n"), Buffer.from([0x9b, 0xe4])]))).toBe(
    "ä€👩‍🔧\tשלום\n\\x9b\\xe4",
  );
});

test("a time without a date refers to today", () => {
  const nowMs = new Date(2026, 2, 1, 23, 59).getTime();
  expect(parseTime(withDay("9:05", nowMs))).toEqual({ sinceMs: new Date(2026, 2, 1, 9, 5).getTime(), isLocal: true });
  expect(parseTime(withDay("-1min", nowMs))).toEqual({ agoMs: 60_000 });
});

test("partitions are assigned as in the examples of Kafka's assignors", () => {
  const shares = (strategy: string, topics: readonly (readonly string[])[], counts: Record<string, number>) => {
    const members = topics.map((one, i) => ({ memberId: `C${i}`, instanceId: null, topics: one })).reverse();
    return Array.from(assign(strategy, members, new Map(Object.entries(counts))).values(), (share) =>
      share.map(({ topic, partition }) => `${topic}${partition}`).join(" "),
    );
  };
  const both = ["a", "b"];
  expect(shares("range", [both, both], { a: 3, b: 3 })).toEqual(["a0 a1 b0 b1", "a2 b2"]);
  expect(shares("range", [both, ["a"], both], { a: 2, b: 5 })).toEqual(["a0 b0 b1 b2", "a1", "b3 b4"]);
  expect(shares("roundrobin", [both, both], { a: 3, b: 3 })).toEqual(["a0 a2 b1", "a1 b0 b2"]);
  expect(shares("roundrobin", [["a"], both, [...both, "c"]], { a: 1, b: 2, c: 3 })).toEqual([
    "a0",
    "b0",
    "b1 c0 c1 c2",
  ]);
});
