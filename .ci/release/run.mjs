/** Other programs, and progress. */
import { spawnSync } from "node:child_process";

const MAX_OUTPUT_BYTES = 512 << 20;
const TIMEOUT_MS = 20 * 60_000;

/** The options overrule a user's .npmrc and NODE_ENV. */
export const NPM_CI = [
  "ci",
  "--ignore-scripts",
  "--no-audit",
  "--no-fund",
  "--no-dry-run",
  "--prefer-offline",
  "--include=optional",
];

/** A failure that its message explains. */
export class Refusal extends Error {
  name = "Refusal";
}

export const say = (what) => console.error(`${process.uptime().toFixed(0).padStart(4)} s  ${what}`);

/** @returns {Buffer} what it printed */
export function run(program, words, options = {}) {
  const done = spawnSync(program, words, { maxBuffer: MAX_OUTPUT_BYTES, timeout: TIMEOUT_MS, ...options });
  if (done.error?.code === "ENOENT")
    throw new Refusal(`${program} is not installed: see docs/internals/development.md#releases`);
  if (done.status === 0) return done.stdout;
  const said = `${done.stdout?.subarray(-2000) ?? ""}${done.stderr ?? ""}${done.error?.message ?? ""}`.trim();
  throw new Refusal(`${program} ${words.join(" ")} ended with ${done.status ?? done.signal}:\n${said}`);
}
