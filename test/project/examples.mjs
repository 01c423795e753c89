// Runs the command in the README of each example, and checks that it succeeds and leaves no temporary files.
//
//   node test/project/examples.mjs [NAME...]     all examples if none is named
import "../no-profile.mjs";
import { spawnSync } from "node:child_process";
import { appendFileSync, chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const ROOT = join(import.meta.dirname, "../..");
const EXAMPLES = join(ROOT, "docs/examples");
const TIMEOUT_MS = 600_000;

function problemOf(name) {
  const command = /^```sh\n(.+)\n```$/m.exec(readFileSync(join(EXAMPLES, name, "README.md"), "utf8"))?.[1];
  if (!command?.endsWith(` ${name}`)) return "its README has no command that runs it";

  const temporary = mkdtempSync(join(tmpdir(), "kontiki-examples-"));
  chmodSync(temporary, 0o711); // PostgreSQL may run as another user.
  const env = { ...process.env, TMPDIR: temporary };
  const [program, ...args] = command.split(" ");
  const { status, signal, error } = spawnSync(program, args, { cwd: ROOT, env, stdio: "inherit", timeout: TIMEOUT_MS });
  const leftovers = readdirSync(temporary).filter((file) => file.startsWith("kontiki"));
  rmSync(temporary, { recursive: true });

  if (status !== 0) return error?.message ?? `${command} exited with ${signal ?? status}`;
  return leftovers.length > 0 ? `it did not remove ${leftovers.join(", ")}` : null;
}

const all = readdirSync(EXAMPLES, { withFileTypes: true }).flatMap((entry) => (entry.isDirectory() ? entry.name : []));
const names = process.argv.length > 2 ? process.argv.slice(2) : all;
let failed = 0;
for (const name of names) {
  const problem = problemOf(name);
  console.log(problem === null ? `ok: example ${name}` : `FAILED: example ${name}: ${problem}`);
  if (problem !== null) failed += 1;
}
const counts = process.env.KONTIKI_CI_COUNTS;
if (counts) appendFileSync(counts, `${names.length - failed} ${failed} 0\n`);
process.exitCode = failed === 0 ? 0 : 1;
