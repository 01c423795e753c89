/** Checks the architecture rules against the source tree, and then that each rule can fail. */
import * as fs from "node:fs";
import * as path from "node:path";
import { describe, expect, test } from "vitest";
import { checkFileNames } from "./architecture/check-file-names.js";
import {
  checkCommentWidths,
  checkCycles,
  checkDirections,
  checkGlobals,
  checkInstanceOf,
  checkLengths,
  checkMarkup,
  checkModules,
  checkModuleState,
  checkOpaque,
  checkPackages,
  checkReach,
  checkSilence,
  checkSpeakers,
  checkTimers,
  FOLDERS,
  INWARD,
  silentSpeakers,
  SIM_OUTSIDE,
} from "./architecture/rules.js";
import { source, type Source } from "./architecture/source.js";

/**
 * The files that may import each third-party package: one file, or one per directory if those directories may not
 * import each other.
 */
const HOMES: { readonly [name: string]: readonly string[] } = {
  "@grpc/grpc-js": ["src/platform/host/rpc/grpc-dialer.ts", "src/platform/host/rpc/grpc-listener.ts"],
  pino: ["src/platform/host/logging/logger.ts"],
  "@node-rs/crc32": ["src/platform/base/crc32c.ts"],
  koffi: ["src/platform/host/libc-loader.ts"],
  commander: ["src/cli/command.ts"],
  ajv: ["src/protocol/schemas/json/meta-schema.ts"],
  msgpackr: [
    "src/broker/tier/object-formats.ts",
    "src/controller/metadata/records.ts",
    "src/controller/metadata/snapshot.ts",
    "src/controller/coordination/calls/envelope.ts",
  ],
  "node-forge": ["src/platform/host/tls/pkcs12.ts"],
  preact: ["src/console/page/"], // every UI component imports it
  protobufjs: [
    "src/controller/raft/wire.ts",
    "src/broker/server/telemetry/otlp.ts",
    "src/controller/coordination/calls/envelope.ts",
  ],
  testcontainers: ["src/testcontainers.ts"],
  "@marcbachmann/cel-js": ["src/tools/records/where/cel.ts"],
  yaml: ["src/tools/cluster-file/yaml.ts"],
  snappy: ["src/protocol/records/snappy.ts"],
  snappyjs: ["src/protocol/records/snappy.ts"],
  "lz4-napi": ["src/protocol/records/lz4.ts"],
  "@toondepauw/node-zstd": ["src/protocol/records/zstd.ts"],
  "@bokuweb/zstd-wasm": ["src/protocol/records/zstd.ts"],
};

const MOST_LINES = 400;
/** Files that exceed the length limit and must not grow. After shortening a file, lower its number here. */
const GROWN: { readonly [path: string]: number } = {};

const root = path.resolve(__dirname, "../..");

function readSources(folder: string): Source[] {
  return fs.readdirSync(path.join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const name = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return readSources(name);
    return /\.tsx?$/.test(name) ? [source(name, fs.readFileSync(path.join(root, name), "utf8"))] : [];
  });
}

describe("the source tree", () => {
  const sources = readSources("src");

  test("contains source files", () => expect(sources.length).toBeGreaterThan(30));
  test("has ten top-level directories, and none imports a later one", () => {
    const folders = fs
      .readdirSync(path.join(root, "src"), { withFileTypes: true })
      .filter((entry) => entry.isDirectory());
    expect(folders.map(({ name }) => name).sort()).toEqual(FOLDERS.toSorted());
    const rank = (part: string) => FOLDERS.indexOf(part.split("/")[0] ?? "");
    const outward = Object.entries(INWARD).flatMap(([from, all]) =>
      all.filter((to) => rank(to) > rank(from)).map((to) => `${from} → ${to}`),
    );
    expect(outward).toEqual([]);
  });
  test("has tools that print nothing", () => expect(checkSilence(sources)).toEqual([]));
  test("imports inward only", () => expect(checkDirections(sources)).toEqual([]));
  test("uses Kafka message types only in broker/ and in clients", () => {
    expect(checkSpeakers(sources)).toEqual([]);
    expect(silentSpeakers(sources)).toEqual([]);
  });
  test("has no cycles", () => expect(checkCycles(sources)).toEqual([]));
  test("imports Node modules with side effects only in host/", () => expect(checkModules(sources)).toEqual([]));
  test("uses nondeterministic or I/O globals only in host/", () => expect(checkGlobals(sources)).toEqual([]));
  test("does not use instanceof on built-in classes", () => expect(checkInstanceOf(sources)).toEqual([]));
  test("uses no global timer that a test could fake", () => expect(checkTimers(sources)).toEqual([]));
  test("never turns text into markup in the console page", () => expect(checkMarkup(sources)).toEqual([]));
  test("keeps no state at module level, outside host/", () => expect(checkModuleState(sources)).toEqual([]));
  test("imports each third-party package only from its designated files", () =>
    expect(checkPackages(sources, HOMES)).toEqual([]));
  test("orders metadata positions and broker epochs only in the coordinator that issued them", () =>
    expect(checkOpaque(sources)).toEqual([]));
  test("lets a broker start without loading the controller quorum, so the coordinator is replaceable", () => {
    expect(checkReach(sources, "src/node/broker-role.ts", ["controller/quorum", "controller/raft"])).toEqual([]);
    const other = "test/controller/coordination/memory-controller.ts";
    expect(
      checkReach([...sources, ...readSources("test/controller/coordination")], other, [
        "controller/quorum",
        "controller/raft",
      ]),
    ).toEqual([]);
  });
  test("keeps files within the length limit", () => expect(checkLengths(sources, MOST_LINES, GROWN)).toEqual([]));
  test("names a file with one class after its main export", () => expect(checkFileNames(sources)).toEqual([]));
  test("wraps comments at 120 columns", () => expect(checkCommentWidths(sources, 120)).toEqual([]));
});

describe("the rules themselves", () => {
  const one = (text: string, where = "src/broker/log/sample.ts") => [source(where, text)];

  test.each([
    ["src/platform/base/a.ts", 'import { x } from "../world/clock.js";'],
    ["src/controller/raft/core/a.ts", 'import type { x } from "../../metadata/image-interfaces.js";'],
    ["src/broker/log/a.ts", 'export { x } from "../replication/request-types.js";'],
    ["src/broker/server/api/00-produce.ts", 'const x = await import("../../log/segment.js");'],
    ["src/controller/metadata/a.ts", 'type X = import("../quorum/decide.js").X;'],
    ["src/node/a.ts", 'import { main } from "../main.js";'],
    ["src/console/server/a.ts", 'import { x } from "../../cli/option-value-parsers.js";'],
    ["src/elsewhere/a.ts", 'import { x } from "../platform/base/assert.js";'],
  ])("detect an outward import: %s, %s", (where, text) => expect(checkDirections(one(text, where))).toHaveLength(1));

  test.each([
    [
      "src/controller/raft/core/a.ts",
      'import { x } from "../../../platform/base/assert.js"; import { y } from "./b.js";',
    ],
    ["src/main.ts", 'import { x } from "./node/node.js";'],
    ["src/broker/server/a.ts", 'import { x } from "../../protocol/wire/frame.js";'],
  ])("allow an inward import: %s, %s", (where, text) => expect(checkDirections(one(text, where))).toEqual([]));

  test.each([
    ["src/broker/groups/a.ts", 1],
    ["src/broker/replication/leader/a.ts", 1],
    ["src/node/metrics/a.ts", 1],
    ["src/broker/server/api/12-heartbeat.ts", 0],
    ["src/broker/replication/follower/fetcher.ts", 1],
    ["src/broker/replication/follower/fetch-messages.ts", 0],
    ["src/tools/perf/a.ts", 0],
    ["src/tools/backup/a.ts", 1],
    ["src/cli/a.ts", 1],
  ])("detect a use of Kafka message types: %s", (where, complaints) => {
    const text = 'import type { HeartbeatRequest } from "../protocol/wire/messages/12-heartbeat.js";';
    const path = "../".repeat(where.split("/").length - 2);
    expect(checkSpeakers(one(text.replace("../", path), where))).toHaveLength(complaints);
  });

  test("detect a cycle of any length, including a type-only cycle", () => {
    const [a, b, c] = [
      'import { b } from "./b.js";',
      'import { c } from "../log/c.js";',
      'import { a } from "./a.js";',
    ];
    const cycle = [
      source("src/broker/log/a.ts", a ?? ""),
      source("src/broker/log/b.ts", b ?? ""),
      source("src/broker/log/c.ts", c ?? ""),
    ];
    expect(checkCycles(cycle)).toEqual([
      "src/broker/log/a.ts → src/broker/log/b.ts → src/broker/log/c.ts → src/broker/log/a.ts",
    ]);
    expect(
      checkCycles([
        source("src/broker/log/a.ts", a ?? ""),
        source("src/broker/log/b.ts", 'import type { A } from "./a.js"; import { type B } from "./a.js";'),
      ]),
    ).toContain("src/broker/log/a.ts → src/broker/log/b.ts → src/broker/log/a.ts");
  });

  test.each([
    'import * as fs from "node:fs";',
    'import { readFileSync } from "fs";',
    'const net = require("node:net");',
    'const tls = await import("node:tls");',
    'import type { Worker } from "node:worker_threads";',
    'import { randomBytes, createHash } from "node:crypto";',
    'import * as crypto from "node:crypto"; crypto.createHash("md5"); crypto.randomUUID();',
    'import { gzip, gunzipSync } from "node:zlib";',
    'import zlib from "node:zlib"; zlib.inflate(x, y);',
    'const name = "fs"; require(name);',
    'import { setTimeout } from "node:timers/promises";',
    'export * from "node:process";',
  ])("detect an import of a Node module with side effects: %s", (text) => {
    expect(checkModules(one(text))).toHaveLength(1);
    expect(checkModules(one(text, "src/platform/host/sample.ts"))).toEqual([]);
  });

  test.each([
    'import { createHash, timingSafeEqual } from "node:crypto";',
    'import * as zlib from "node:zlib"; zlib.gunzipSync(x); zlib.constants.Z_BEST_SPEED;',
    'import { gzipSync, constants } from "node:zlib";',
  ])("allow pure Node functions: %s", (text) => expect(checkModules(one(text))).toEqual([]));

  test.each([
    "setTimeout(() => 1, 5);",
    "const later = setImmediate;",
    "const at = Date.now();",
    "const today = new Date();",
    "const text = Date();",
    "const x = Math.random();",
    "const { random } = Math;",
    "const id = crypto.randomUUID();",
    "if (process.env.HOME) f();",
    "const t = performance.now();",
    "console.log(1);",
    "queueMicrotask(f);",
    "globalThis.setTimeout(f);",
    "const f = { handler: fetch };",
    "new WeakRef(x);",
    "names.sort((a, b) => a.localeCompare(b));",
  ])("detect a nondeterministic or I/O global: %s", (text) => {
    expect(checkGlobals(one(text))).toHaveLength(1);
    expect(checkGlobals(one(text, "src/platform/host/sample.ts"))).toEqual([]);
  });

  test("allow only one file of sim-host/ to access the real environment", () => {
    const text = 'import * as fs from "node:fs"; let count = Date.now();';
    expect([
      checkModules(one(text, SIM_OUTSIDE)),
      checkGlobals(one(text, SIM_OUTSIDE)),
      checkModuleState(one(text, SIM_OUTSIDE)),
    ]).toEqual([[], [], []]);
    for (const check of [checkModules, checkGlobals, checkModuleState])
      expect(check(one(text, "src/testing/sim-host/sim-disk.ts"))).toHaveLength(1);
  });

  test.each([
    "Math.max(1, 2) + Math.floor(3.5);",
    "new Date(wallMs).toISOString();",
    "interface Fields { process: string; performance: number }",
    "clock.setTimeout(f); image.process; const o = { process: 1, Date: 2 };",
    "function f(process: number) { return process + 1; }",
    "class A { console() { return this.fetch; } }",
  ])("allow code that only resembles a forbidden global: %s", (text) => expect(checkGlobals(one(text))).toEqual([]));

  test.each([
    "let count = 0;",
    "var count = 0;",
    "export let count = 0;",
    "const seen = new Map<string, number>();",
    "const seen: Set<string> = new Set();",
    "const list: string[] = [];",
    "const list = [1, 2];",
    "const cache = {};",
    "class A { static instances = 0; }",
  ])("detect module-level state: %s", (text) => {
    expect(checkModuleState(one(text))).toHaveLength(1);
    expect(checkModuleState(one(text, "src/platform/host/sample.ts"))).toEqual([]);
  });

  test.each([
    "const NAMES: readonly string[] = [];",
    "const NAMES = [1, 2] as const;",
    "const TABLE: ReadonlyMap<string, number> = new Map();",
    "const LIMITS = { most: 4 };",
    "function f() { let x = 0; const seen = new Map(); }",
    "declare const brand: unique symbol;",
    "class A { static readonly most = 4; #own = 0; }",
  ])("allow constants: %s", (text) => expect(checkModuleState(one(text))).toEqual([]));

  test.each(["Error", "RangeError", "Promise", "Uint8Array", "ArrayBuffer", "Map"])("detect instanceof %s", (name) =>
    expect(checkInstanceOf(one(`if (x instanceof ${name}) f();`))).toHaveLength(1),
  );

  test("allow instanceof on the project's own classes", () =>
    expect(checkInstanceOf(one('import { LogError } from "./a.js"; x instanceof LogError; y = Error;'))).toEqual([]));

  test.each([
    ["setTimeout(f, 1);", 1],
    ['import { performance } from "node:perf_hooks"; performance.now();', 1],
    ["process.nextTick(f);", 1],
    ['import { setTimeout } from "node:timers/promises";', 1],
    ['import { setTimeout } from "./real-timers.js"; setTimeout(f, 1); socket.setTimeout(1);', 0],
  ])("detect a timer that a test could fake: %s", (text, complaints) =>
    expect(checkTimers(one(text, "src/platform/host/sample.ts"))).toHaveLength(complaints),
  );

  test("allow browser APIs in the page, but not Node APIs or dynamic code evaluation", () => {
    const inPage = (text: string) => checkGlobals(one(text, "src/console/page/sample.tsx"));
    expect(inPage("setTimeout(() => fetch(Date.now().toLocaleString()));")).toEqual([]);
    expect(inPage("eval(process.title); new Function(text);")).toHaveLength(3);
  });

  test.each(["cell.innerHTML = text;", "<p dangerouslySetInnerHTML={html} />;", 'h("p", { "innerHTML": text });'])(
    "detect text that becomes markup: %s",
    (text) => expect(checkMarkup(one(text, "src/console/page/sample.tsx"))).toHaveLength(1),
  );

  test("detect a cycle between components", () => {
    const files = [
      source("src/console/page/a.tsx", 'import "./b.js";'),
      source("src/console/page/b.tsx", 'import "./a.js";'),
    ];
    expect(checkCycles(files)).toHaveLength(1);
  });

  test("detect a package import outside its designated file", () => {
    const homes = { pino: ["src/platform/host/logging/logger.ts"] };
    expect(checkPackages(one('import pino from "pino";', "src/platform/host/logging/logger.ts"), homes)).toEqual([]);
    expect(checkPackages(one('import pino from "pino";', "src/platform/host/other.ts"), homes)).toHaveLength(1);
    expect(checkPackages(one('require("left/right");'), homes)).toHaveLength(1);
    expect(
      checkPackages(one('import { x } from "@scope/name/inner";'), { "@scope/name": ["src/broker/log/sample.ts"] }),
    ).toEqual([]);
  });

  test.each(["a.brokerEpoch < b.brokerEpoch;", "if (image.position >= at) f();", "x > previousBrokerEpoch;"])(
    "detect an ordering comparison of opaque values: %s",
    (text) => {
      expect(checkOpaque(one(text))).toHaveLength(1);
      expect(checkOpaque(one(text, "src/controller/quorum/sample.ts"))).toEqual([]);
    },
  );

  test.each(["a.brokerEpoch === b.brokerEpoch;", "if (span.position >= at) f();", "view.epoch > 4;"])(
    "allow code that does not order opaque values: %s",
    (text) => expect(checkOpaque(one(text))).toEqual([]),
  );

  test("detect transitive imports", () => {
    const files = [
      source(
        "src/node/a.ts",
        'import { b } from "../broker/server/b.js"; import type { x } from "../controller/raft/x.js";',
      ),
      source("src/broker/server/b.ts", 'const c = await import("../../controller/quorum/c.js");'),
    ];
    expect(checkReach(files, "src/node/a.ts", ["controller/raft"])).toEqual([]);
    expect(checkReach(files, "src/node/a.ts", ["controller/quorum"])).toHaveLength(1);
  });

  test("detect a tool that prints", () => {
    const text = 'import { environment, printError } from "../../platform/host/process/args-env-stdio.js";';
    expect(checkSilence(one(text, "src/tools/backup/a.ts"))).toHaveLength(1);
    expect(checkSilence(one(text, "src/cli/command-runners/a.ts"))).toEqual([]);
  });

  test.each([
    ["// a\n/**\n * b\n\n */\nfunction f() {\n  /* c */\n}\n/** d */\n", 2],
    ["x; // a\n/* b */ y;\n\nz;\n", 4],
    ["x = `\n// a\n/* ${b} */\n`;\n", 4],
  ])("count every line except comment-only lines: %j", (text, lines) => {
    expect(checkLengths(one(text), lines, {})).toEqual([]);
    expect(checkLengths(one(text), lines - 1, {})).toHaveLength(1);
  });

  test.each([
    ["// 4567890", 0],
    ["// 45678901", 1],
    ["f(); // 901", 1],
    ["/**\n * 45678901\n */", 1],
    ['f("// a long string");', 0],
  ])("detect a comment that exceeds the column limit: %j", (text, complaints) =>
    expect(checkCommentWidths(one(text), 10)).toHaveLength(complaints),
  );

  test.each([
    ["tail-pusher", "export class TailPusher {}", 0],
    ["coordinator", "export class GroupCoordinator {}", 0],
    ["push-records", "export class TailPusher {}", 1],
    ["tail-pusher", "export class Pusher {}", 1],
    ["parse", "export class PatternError extends Error {}\nexport function read() {}", 0],
    ["parse", "export class PatternError extends Error {}", 1],
    ["build-batch", "export class Section {}\nexport function buildBatch(records) {}", 0],
    ["batch-builder", "export class Section {}\nexport function buildBatch(records) {}", 1],
    ["pair", "export class Left {}\nexport class Right {}", 0],
  ])("compare the name of %s.ts with its exports: %j", (name, text, complaints) =>
    expect(checkFileNames(one(text, `src/broker/${name}.ts`))).toHaveLength(complaints),
  );

  test("detect a file that exceeds its length limit", () => {
    const text = "x;\n".repeat(10);
    expect(checkLengths(one(text), 10, {})).toEqual([]);
    expect(checkLengths(one(text), 9, {})).toHaveLength(1);
    expect(checkLengths(one(text), 9, { "src/broker/log/sample.ts": 10 })).toEqual([]);
  });
});
