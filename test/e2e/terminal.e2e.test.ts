/** The command line as a newcomer uses it, with pipes, Ctrl-C and its exit codes, while nodes die. */
import { spawnSync, type ChildProcessWithoutNullStreams } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ProcessCluster, until } from "./cluster.js";

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.start(3);
  expect((await cluster.command("topics", "create", "orders", "--partitions", "6")).stdout).toBe(
    "created orders: 6 partitions, 3 replicas each\n",
  );
});
afterAll(() => cluster.close());

interface Run {
  readonly child: ChildProcessWithoutNullStreams;
  readonly lines: string[];
  readonly end: Promise<number | NodeJS.Signals | null>;
}

function start(...words: readonly string[]): Run {
  const child = cluster.terminal(...words);
  const lines: string[] = [];
  let rest = "";
  child.stdout.on("data", (bytes: Buffer) => {
    const parts = `${rest}${bytes.toString()}`.split("\n");
    rest = parts.pop() ?? "";
    lines.push(...parts);
  });
  return { child, lines, end: new Promise((resolve) => child.on("exit", (code, signal) => resolve(code ?? signal))) };
}

async function produce(text: string): Promise<string> {
  const run = start("produce", "orders", "--key-separator", ":");
  run.child.stdin.end(text);
  expect(await run.end).toBe(0);
  return run.lines.join("\n");
}

test("produce and consume survive a killed leader, and status reports it once through a surviving node", async () => {
  const numbers = (from: number, count: number) => Array.from({ length: count }, (_, i) => `k${from + i}:v${from + i}`);
  const reader = start("consume", "orders", "--key-separator", ":");
  try {
    expect(await produce(`${numbers(0, 100).join("\n")}\n`)).toBe("100 records acknowledged");
    await until(20_000, "the reader has them", () => reader.lines.length === 100);
    expect((await cluster.command("status")).code).toBe(0);

    await cluster.kill(1);
    // The keys cover every partition, including those that node 1 led.
    expect(await produce(numbers(100, 100).join("\n"))).toBe("100 records acknowledged");
    await until(30_000, "the reader has the others too", () => reader.lines.length === 200);
    expect([...reader.lines].sort()).toEqual(numbers(0, 200).sort());

    let shown = await cluster.command("status"); // Node 1 is the first address that the command tries.
    await until(20_000, "every partition is without node 1", async () => {
      shown = await cluster.command("status");
      return shown.stdout.includes("6 of 6 partitions");
    });
    expect(shown.code).toBe(2);
    expect(shown.stdout).toContain("not healthy: broker 1 is down");
    expect(shown.stdout).toMatch(/PARTITIONS +REASON +TOPICS\n +6 +broker 1 is down +orders\n/);
    expect((await cluster.command("status", "--all")).stdout.match(/^orders +\d .*broker 1 is down$/gm)).toHaveLength(
      6,
    );
  } catch (error) {
    throw new Error(`${String(error)}\n${cluster.tail()}`, { cause: error });
  } finally {
    reader.child.kill("SIGINT");
  }
  expect(await reader.end).toBe(0); // Ctrl-C is the normal way to stop a consumer.
});

test("the command exits cleanly if its reader closes the pipe", async () => {
  const run = start("consume", "orders");
  let said = "";
  run.child.stderr.on("data", (bytes: Buffer) => (said += bytes.toString()));
  await until(20_000, "something is read", () => run.lines.length > 0);
  run.child.stdout.destroy(); // as `head` does
  await produce("late:one");
  expect(await run.end).toBe(0);
  expect(said).toBe("");
});

test("a directory is rejected as input, although Node reads it as empty", () => {
  const folder = openSync(cluster.folder, "r");
  const { status, stderr } = spawnSync(
    process.execPath,
    [join(__dirname, "../../dist/main.js"), "produce", "orders", "--bootstrap", cluster.brokers.join(",")],
    { stdio: [folder, "ignore", "pipe"], encoding: "utf8", timeout: 30_000 },
  );
  closeSync(folder);
  expect([status, stderr]).toEqual([
    2,
    "kontiki: the input is a directory: redirect a file or the output of a command\n",
  ]);
});

test("once the quorum is lost, status does not report unavailable operations as available", async () => {
  await cluster.kill(2); // Node 1 was killed earlier.
  let shown = await cluster.command("status");
  await until(20_000, "node 3 knows that nobody leads", async () => {
    shown = await cluster.command("status");
    return shown.stdout.includes("quorum: no leader is known");
  });
  expect(shown.code).toBe(2);
  expect(shown.stdout).toMatch(
    /;\s+[1-5] of 6 partitions (is|are) offline and cannot be read or written; [1-5] of 6 partitions (is|are) under-replicated, [1-5] of them cannot be written with acks=all\n/,
  );
  const checked = await cluster.command("check"); // The remaining broker has not been notified that node 2 is dead.
  expect(checked.code).toBe(2);
  expect(checked.stdout).toMatch(/\n1 of 2 brokers is down\nbroker 2: the broker is down: restart it; /);
});

test("with no broker running, status prints one line per address and exits with 1", async () => {
  for (const id of [1, 2, 3]) await cluster.kill(id);
  const { code, stderr } = await cluster.command("status");
  expect(code).toBe(1);
  expect(stderr).toMatch(
    /^kontiki: no broker is responding; check that the cluster is running and that --bootstrap is correct\n( {2}127\.0\.0\.1:\d+: refused: .*\n){3}$/,
  );
});
