// Runs test/harness/mutants/run.mjs, and adds its results to a report.
import { spawn } from "node:child_process";
import { join } from "node:path";

export async function playMutants(report, options) {
  const child = spawn(process.execPath, [join(import.meta.dirname, "../mutants/run.mjs"), ...options, "--json"], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  process.once("exit", () => child.kill());
  let output = "";
  child.stdout.on("data", (bytes) => (output += String(bytes)));
  const code = await new Promise((done) => child.on("close", done));
  if (output === "") return void report.failures.push(`the mutants ended with ${code}`);
  const { results, told } = JSON.parse(output);
  for (const { name, verdict, rule, seeds } of results) {
    const line = `mutant ${name}: ${verdict}${rule === null ? "" : ` by ${rule}`} after ${seeds} seeds`;
    console.log(`  ${line}`);
    if (verdict === "caught") report.passed++;
    else report.failures.push(line);
  }
  (results.length === 0 ? report.failures : report.notes).push(told);
}
