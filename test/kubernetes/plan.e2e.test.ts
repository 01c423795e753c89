/** The scenario runner uses only a cluster that the user names, and fails if it cannot run what was requested. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test, vi } from "vitest";

interface Plan {
  readonly context?: string;
  readonly names: readonly string[];
  readonly omitted: readonly string[];
}
interface Target {
  readonly NAMESPACE: string;
  readonly useContext: (context: string, kubeconfig: string) => void;
  readonly commandOf: (program: string) => readonly string[];
  readonly lab: (args: readonly string[]) => unknown;
}

const load = <T>(file: string) => import(pathToFileURL(join(__dirname, file)).href) as Promise<T>;

async function plan(line: string, env = {}, isRoot = false): Promise<Plan> {
  const { planOf } = await load<{ planOf: (args: string[], env: object, host: object) => Plan }>("plan.mjs");
  return planOf(line.split(" "), env, { isRoot, isLinux: true });
}

test.each([
  ["fresh", /needs root.*--context NAME/],
  ["frseh", /unknown scenario frseh/],
  ["--helm 2", /must be 3 or 4/],
  ["--context=", /current context is never used/],
  ["--kubeconfig file", /current context is never used/],
  ["--image a:1", /current context is never used/],
  ["--context mine", /needs an image/],
  ["--context mine --image registry:5000/a", /must be NAME:TAG/],
  ["--context kind-a fresh kill-all", /kill-all cannot run on kind-a: it injects machine faults/],
  ["--context kind-a platform", /cluster-wide/],
  ["--context mine --image a:1 released", /loads images/],
])("%s is rejected with advice", async (line, advice) => {
  await expect(plan(line)).rejects.toThrow(advice);
});

test("the local test cluster is the default; a named cluster skips scenarios that leave their namespace", async () => {
  const inLab = await plan("--keep", { KUBECONFIG: "file" }, true);
  expect([inLab.context, inLab.omitted]).toEqual([undefined, []]);
  const { context, names, omitted } = await plan("--keep", { KONTIKI_KUBE_CONTEXT: "kind-a" });
  expect(context).toBe("kind-a");
  expect(names).toEqual(expect.arrayContaining(["fresh", "roll", "released"]));
  expect(omitted).toEqual(expect.arrayContaining(["roll-dead-pod", "unrelated", "platform", "dns-machine"]));
});

test("commands for a named cluster carry its context and the run's namespace", async () => {
  const { NAMESPACE, useContext, commandOf, lab } = await load<Target>("target.mjs");
  vi.stubEnv("HELM_KUBEAPISERVER", "another");
  onTestFinished(() => void vi.unstubAllEnvs());
  useContext("mine", "file");
  const common = ["--kubeconfig=file", `--namespace=${NAMESPACE}`];
  expect(commandOf("kubectl").slice(-3)).toEqual(["--context=mine", ...common]);
  expect(commandOf("helm3").slice(-3)).toEqual(["--kube-context=mine", ...common]);
  expect(commandOf("helm4").join(" ")).toContain("-u HELM_KUBEAPISERVER");
  expect(() => lab(["--help"])).toThrow("cannot run on mine");
});

test.each([
  ["main.mjs --context mine --image a:1 fresh", "(bash|kubectl)"],
  ["main.mjs --context mine --image a:1 backup", "curl, jq"],
  ["chart/run.mjs", "bash"],
])("%s fails if a program is unavailable", (line, missing) => {
  const empty = mkdtempSync(join(tmpdir(), "kontiki-no-programs-"));
  onTestFinished(() => rmSync(empty, { recursive: true }));
  const env = { PATH: empty, HOME: empty };
  const { status, stdout, stderr } = spawnSync(process.execPath, line.split(" "), {
    cwd: __dirname,
    env,
    encoding: "utf8",
  });
  expect(stdout + stderr).toMatch(new RegExp(`FAILED: .*(not found in PATH: install ${missing}|need Linux on x86-64)`));
  expect(status).toBe(1);
});
