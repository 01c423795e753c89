/** The cost counts of three real nodes stay within cost-limits.json. Limits are only ever lowered. */
import { execFile } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import LIMITS from "./cost-limits.json";

type Name = keyof typeof LIMITS;

interface Result {
  readonly node: string;
  readonly counts: { readonly [name in Name]?: number };
  /** Lines, with the most frequently called function first. */
  readonly functions: readonly string[];
  readonly summary: readonly string[];
}

const ROOT = join(__dirname, "../../..");
const SCRIPT = "test/bench/data-path/cost-counts.mjs";
const LIMITS_FILE = "test/bench/data-path/cost-limits.json";
/** These counts include Node's own functions, which differ between versions. */
const WITH_NODE = { major: "26", names: new Set<Name>(["functionsPerRecord", "callsPerRecord"]) };
/** The margin of a new limit over its count. The off-heap count is small, so it varies more. */
const marginOf = (name: Name): number => (name === "offHeapBytesPerByte" ? 1.5 : 1.05);
const TOP_FUNCTIONS = 25;

const run = (...words: string[]) => promisify(execFile)(process.execPath, words, { cwd: ROOT });

/** The mutant harness runs this file in a copy of the sources that has no build, and changes them between runs. */
const lacksBuild = !existsSync(join(ROOT, "dist"));
const BUILD = `import { cpSync } from "node:fs";
  import { Builder } from "./test/harness/mutants/build.mjs";
  const builder = new Builder(process.cwd());
  cpSync(builder.base() + "/dist", "dist", { recursive: true });
  builder.close();`;

beforeAll(async () => {
  if (lacksBuild) await run("--input-type=module", "-e", BUILD);
});

afterAll(() => {
  if (lacksBuild) rmSync(join(ROOT, "dist"), { recursive: true, force: true });
});

async function expectWithinLimits(kind: string, names: readonly Name[]): Promise<void> {
  const { node, counts, functions, summary } = JSON.parse((await run(SCRIPT, kind, "--json")).stdout) as Result;
  const exceeded: string[] = [];
  for (const name of names) {
    if (WITH_NODE.names.has(name) && !node.startsWith(`${WITH_NODE.major}.`)) continue;
    const [count = 0, limit, margin] = [counts[name], LIMITS[name], marginOf(name)];
    expect(count, `${name} was not counted`).toBeGreaterThan(0);
    console.log(`${name} is ${count} on Node ${node}, and its limit is ${limit}`);
    if (count > limit) exceeded.push(`${name} is ${count}, above its limit of ${limit}`);
    else if (count * margin * margin < limit)
      console.warn(`lower ${name} to ${Number((count * margin).toPrecision(3))} in ${LIMITS_FILE}`);
  }
  if (exceeded.length === 0) return;
  expect.fail(
    [
      ...exceeded,
      `Remove the added work instead of raising ${LIMITS_FILE}. For the full result, run this on both builds:`,
      `  node ${SCRIPT} ${kind} [DIST]`,
      ...summary,
      ...functions.slice(0, TOP_FUNCTIONS),
    ].join("\n"),
  );
}

test("a record runs through no more functions and calls than the limits allow", () =>
  expectWithinLimits("calls", ["ownFunctionsPerRecord", "ownCallsPerRecord", "functionsPerRecord", "callsPerRecord"]));

test("batches that arrive over TLS allocate no more off-heap bytes than the limit allows", () =>
  expectWithinLimits("off-heap", ["offHeapBytesPerByte"]));
