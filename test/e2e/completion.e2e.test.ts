/** Tab completion in real shells, on a pseudo-terminal from `script`. Shells that are not installed are skipped. */
import { execFile, spawn, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type * as testing from "../../src/testing.js";
import { until } from "./cluster.js";

const MAIN = join(__dirname, "../../dist/main.js");
const GROUP = "my $(group): one";
const home = mkdtempSync(join(tmpdir(), "kontiki-completion-"));
let cluster: testing.TestCluster;

beforeAll(async () => {
  mkdirSync(join(home, "bin"));
  mkdirSync(join(home, "disk"));
  writeFileSync(join(home, "server.properties"), "");
  // Completion requests run the real program. Any other command only records its arguments.
  const program = `#!/bin/sh
case $1 in completion|__complete) exec "${process.execPath}" "${MAIN}" "$@";; esac
IFS='|'; printf '%s\\n' "$*" >>"$TYPED"\n`;
  writeFileSync(join(home, "bin/kontiki"), program, { mode: 0o755 });
  // The built bundle loads much faster than the sources.
  const { startTestCluster } = createRequire(MAIN)("./testing.js") as typeof testing;
  cluster = await startTestCluster({ topics: { orders: {}, prices: {} } });
  const admin = new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  await admin.setOffsets({ groupId: GROUP, topic: "orders", partitions: [{ partition: 0, offset: "0" }] });
  await admin.disconnect();
});
afterAll(async () => {
  await cluster.close();
  rmSync(home, { recursive: true, force: true });
});

const has = (program: string) => spawnSync("sh", ["-c", `command -v ${program}`]).status === 0;

const TYPED: readonly (readonly [keys: string, words: RegExp | string])[] = [
  ["topi\tdesc\tord\t", "topics|describe|orders"],
  ["groups describe m\t", `groups|describe|${GROUP}`],
  ["dev --coordination=z\t--data di\t", /^dev\|--coordination=zookeeper\|--data\|disk\/?$/],
  ["node --conf\tser\t", "node|--config|server.properties"],
];

test.for([
  ["bash", "bash --norc", 'eval "$(kontiki completion bash)"'],
  ["zsh", "zsh -f", 'eval "$(kontiki completion zsh)"'],
  ["fish", "fish --no-config", "kontiki completion fish | source"],
] as const)(
  "%s completes commands, options, choices, files, topics and groups",
  async ([name, start, setup], { skip }) => {
    skip(process.platform !== "linux" || !has("script") || !has(name), `${name} or script is not installed`);
    const file = join(home, `typed-${name}`);
    const shell = spawn("script", ["-qc", start, "/dev/null"], {
      cwd: home,
      stdio: ["pipe", "ignore", "inherit"],
      env: {
        HOME: home,
        TERM: "dumb",
        PATH: `${home}/bin:${process.env["PATH"]}`,
        TYPED: file,
        KONTIKI_BOOTSTRAP: cluster.bootstrapServers,
      },
    });
    onTestFinished(() => void shell.kill("SIGKILL"));
    const lines = () => (existsSync(file) ? readFileSync(file, "utf8").trimEnd().split("\n") : []);
    const enter = async (keys: string) => {
      const before = lines().length;
      shell.stdin.write(`${keys}\n`);
      await until(30_000, `${name} has run <${keys}>`, () => lines().length > before);
      return lines().at(-1) ?? "";
    };
    await enter(`${setup}; kontiki ready`);
    for (const [keys, words] of TYPED) {
      // On a busy machine, the cluster may not respond within the one-second completion timeout.
      const typed = expect.poll(() => enter(`kontiki ${keys}`), { timeout: 30_000 });
      await (typeof words === "string" ? typed.toBe(words) : typed.toMatch(words));
    }
  },
);

test("a cluster that does not answer delays Tab by a moment, and nothing is reported", async () => {
  const silent = createServer((socket) => socket.on("error", () => undefined).resume());
  await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void silent.close());
  const line = `kontiki consume --bootstrap 127.0.0.1:${(silent.address() as AddressInfo).port} `;
  const answer = await promisify(execFile)(process.execPath, [MAIN, "__complete", "--", "zsh", line]);
  // A normal command would print a notice after 2 s that it is still trying.
  expect(answer).toEqual({ stdout: "words\n", stderr: "" });
});
