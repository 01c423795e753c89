// Checks the Spin models in this directory: node test/harness/models/run.mjs [MODEL…]. Needs spin and gcc.
//
// A model lists its checks in comment lines, with at least one that passes and one broken variant that fails:
//
//   check: safety pass                 no assertion fails, and there is no deadlock
//   check: safety fail -DBROKEN        an assertion fails
//   check: liveness pass -DN=3         no acceptance cycle under weak fairness (pan -a -f), by an ltl claim or labels
//   check: liveness fail -DBROKEN      there is such a cycle
//
// Safety checks ignore claims. A search that is cut short proves nothing, and counts as an error.
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";

const KINDS = {
  safety: { compile: ["-DSAFETY", "-DNOCLAIM"], search: [], violation: /^pan:\d+: assertion violated/m },
  liveness: { compile: ["-DNFAIR=4"], search: ["-a", "-f"], violation: /^pan:\d+: acceptance cycle/m },
};
const TIMEOUT_MS = 300_000;

function readChecks(path) {
  const checks = [...readFileSync(path, "utf8").matchAll(/^[ /*]*check:(.*?)(?:\*\/)?$/gm)].map(([line, text]) => {
    const [kind, expected, ...flags] = text.trim().split(/\s+/);
    if (!Object.hasOwn(KINDS, kind) || !["pass", "fail"].includes(expected) || !flags.every((f) => /^-D\w/.test(f)))
      throw new Error(`${path}: expected "check: safety|liveness pass|fail [-DFLAG…]", found "${line}"`);
    return { kind, expected, flags };
  });
  if (new Set(checks.map(({ expected }) => expected)).size < 2)
    throw new Error(`${path}: needs a check that passes and a broken variant that fails`);
  return checks;
}

/** @returns the verifier's output */
function verify(path, { kind, flags }) {
  const cwd = mkdtempSync(join(tmpdir(), "kontiki-model-"));
  const run = (command, ...args) => {
    const { status, error, stdout, stderr } = spawnSync(command, args, { cwd, encoding: "utf8", timeout: TIMEOUT_MS });
    if (status !== 0) throw new Error(`${command} failed on ${path}: ${error?.message ?? stdout + stderr}`);
    return stdout;
  };
  try {
    copyFileSync(path, join(cwd, "model.pml"));
    run("spin", ...flags, "-a", "model.pml");
    run("gcc", "-w", "-DMEMLIM=1024", ...KINDS[kind].compile, "-o", "pan", "pan.c");
    return run("./pan", "-n", "-m1000000", "-w22", ...KINDS[kind].search);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

function resultOf(output, kind) {
  if (KINDS[kind].violation.test(output)) return "fail";
  const isComplete = !/depth too small|Search not completed|MEMLIM|out of memory/.test(output);
  return isComplete && /errors: 0$/m.test(output) ? "pass" : "error";
}

const named = process.argv.slice(2).map((name) => `${basename(name, ".pml")}.pml`);
const models = named.length > 0 ? named : readdirSync(import.meta.dirname).filter((name) => name.endsWith(".pml"));
if (models.length === 0) throw new Error("no models found");
for (const name of models) {
  const path = join(import.meta.dirname, name);
  for (const check of readChecks(path)) {
    const output = verify(path, check);
    const result = resultOf(output, check.kind);
    const states = /(\S+) states, stored/.exec(output)?.[1];
    const title = [name, check.kind, ...check.flags].join(" ");
    if (result === check.expected) {
      console.log(`ok    ${title}: ${result === "pass" ? "holds" : "violated, as expected"} (${states} states)`);
    } else {
      console.log(`FAIL  ${title}: expected ${check.expected}, got ${result}\n${output}`);
      process.exitCode = 1;
    }
  }
}
