/** `npm run test:kubernetes`: runs scenarios in the lab or on a named cluster, and prints a table. See README.md. */
import { appendFileSync, existsSync, writeFileSync } from "node:fs";
import { CHART, Cluster, k, uploadClient } from "./cluster.mjs";
import { IMAGE, imageName, loadKontiki } from "./images.mjs";
import { planOf, USAGE } from "./plan.mjs";
import { ROOT, stopChildren, until } from "./processes.mjs";
import { fetchPrograms, HAS_PINNED_PROGRAMS, requireInstalled } from "./programs.mjs";
import { LAYOUTS } from "./scenarios/common.mjs";
import { SCENARIOS } from "./scenarios/index.mjs";
import { kindClusterOf, kubectl, lab, loadIntoKind, NAMESPACE, useContext } from "./target.mjs";

const say = (text) => console.log(`${new Date().toISOString().slice(11, 19)} ${text}`);

/** Removes what this run has created: the whole lab, or else its namespace. Null until it has created either. */
let cleanUp = null;
let isEnding = false;

async function startLab() {
  const wasUp = await lab(["status"]).then(
    () => true,
    () => false,
  );
  if (wasUp) return;
  if (existsSync("/run/netns/klab-fabric"))
    throw new Error(
      "another lab is starting, is broken or uses another cache: test/kubernetes/lab/lab down removes it",
    );
  say("starting the lab; the first run downloads Kubernetes");
  cleanUp = () => lab(["down"], { forMs: 300_000 });
  await lab(["up"], { forMs: 3_600_000 });
}

async function connect({ context, kubeconfig, helm }) {
  useContext(context, kubeconfig);
  if (kindClusterOf(context) !== undefined) requireInstalled("kind");
  if (HAS_PINNED_PROGRAMS) fetchPrograms(["kubectl", `helm${helm}`]);
  else requireInstalled("kubectl", "helm");
  const contexts = (await kubectl(["config", "get-contexts", "-o", "name"])).split("\n").filter(Boolean);
  if (!contexts.includes(context))
    throw new Error(`the kubeconfig has no context ${context}, only [${contexts.join(", ")}]: pass --kubeconfig FILE`);
  const { items } = JSON.parse(await kubectl(["get", "storageclasses", "-o", "json"]));
  const annotation = "storageclass.kubernetes.io/is-default-class";
  if (!items.some(({ metadata }) => metadata.annotations?.[annotation] === "true"))
    throw new Error(`${context} has no default StorageClass: annotate one with ${annotation}=true`);
}

async function prepare(plan) {
  if (plan.image === undefined && !existsSync(`${ROOT}/dist/main.js`))
    throw new Error("there is no build: npm run build");
  requireInstalled(...new Set(plan.names.flatMap((name) => SCENARIOS[name].programs ?? [])));
  await (plan.context === undefined ? startLab() : connect(plan));
  Object.assign(IMAGE, plan.image);
  if (plan.image === undefined) await loadKontiki();
  else if (kindClusterOf(plan.context) !== undefined) await loadIntoKind("docker-image", imageName());
  if (isEnding) return;
  await k("create", "namespace", NAMESPACE);
  cleanUp ??= () => k("delete", "namespace", NAMESPACE, "--timeout=300s");
  say(`context ${plan.context ?? "lab"}, namespace ${NAMESPACE}, image ${imageName()}`);
  await k("label", "--overwrite", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted");
  await until("the namespace has its ServiceAccount", 60_000, () => k("get", "serviceaccount", "default"));
  await uploadClient();
}

async function bring(cluster, layout) {
  const { pods, values } = LAYOUTS[layout];
  if (cluster.layout === layout && layout !== "none") return;
  if (cluster.layout !== "none") await cluster.remove();
  cluster.values = new Cluster(cluster.helm, values).values;
  cluster.chart = CHART; // A failed scenario may have left a released chart.
  if (pods > 0) await cluster.install();
  cluster.layout = layout;
}

async function runScenarios({ names, helm, keep }) {
  const rows = [];
  const cluster = Object.assign(new Cluster(`helm${helm}`, {}), { layout: "none" });
  for (const name of names) {
    if (isEnding) break;
    const { what, layout, play } = SCENARIOS[name];
    const fromMs = Date.now();
    try {
      await bring(cluster, layout);
      const figures = await play({ cluster });
      if (name === "fresh") cluster.layout = "three";
      rows.push({ name, what, ok: true, figures });
      say(`ok    ${name} (${Math.round((Date.now() - fromMs) / 1_000)} s): ${figures}`);
    } catch (error) {
      if (isEnding) break;
      rows.push({ name, what, ok: false, figures: error.message });
      say(`FAIL  ${name}: ${error.message}`);
      await tellWhy();
      if (keep) break;
      await cluster.remove().catch((problem) => say(problem.message));
      cluster.layout = "none";
    }
  }
  return rows;
}

/** @returns the exit code */
function report(rows, { json, omitted }) {
  const width = Math.max(...rows.map((row) => row.what.length));
  process.stdout.write(
    `\n${rows.map((row) => `${row.ok ? "ok  " : "FAIL"}  ${row.what.padEnd(width)}  ${row.figures.split("\n")[0]}`).join("\n")}\n`,
  );
  if (omitted.length > 0) console.log(`Not run, because they need the lab: ${omitted.join(", ")}`);
  if (json !== undefined) writeFileSync(json, JSON.stringify(rows, null, 2));
  const failed = rows.filter((row) => !row.ok).length;
  if (process.env.KONTIKI_CI_COUNTS !== undefined)
    appendFileSync(process.env.KONTIKI_CI_COUNTS, `${rows.length - failed} ${failed} 0\n`);
  return failed === 0 ? 0 : 1;
}

/** What a person would look at first. */
async function tellWhy() {
  const looks = [
    ["get", "pods", "-o", "wide"],
    ["get", "events", "--sort-by=.lastTimestamp"],
  ];
  for (const look of looks)
    say(
      await k(...look)
        .then((text) => text.split("\n").slice(-25).join("\n"))
        .catch((error) => error.message),
    );
  const pods = (await k("get", "pods", "-o", "name").catch(() => "")).split("\n").filter((pod) => pod !== "");
  for (const pod of pods)
    say(`${pod}\n${await k("logs", pod, "--tail=15", "--all-containers").catch((error) => error.message)}`);
}

const interrupted = () =>
  new Promise((_, reject) => {
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
      process.on(signal, () => reject(new Error(`stopped by ${signal}`)));
  });

function fail(error) {
  console.error(`FAILED: ${error.message}`);
  process.exitCode = 1;
}

async function main() {
  // A closed terminal or pipe must not prevent the cleanup.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  const host = { isRoot: process.getuid?.() === 0, isLinux: process.platform === "linux" };
  const plan = planOf(process.argv.slice(2), process.env, host);
  if (plan.help) return console.log(USAGE);
  if (plan.list) {
    for (const [name, { needs = "-", what }] of [
      ["SCENARIO", { needs: "NEEDS", what: "" }],
      ...Object.entries(SCENARIOS),
    ])
      console.log(`${name.padEnd(16)} ${needs.padEnd(7)} ${what}`);
    return;
  }
  try {
    process.exitCode = report(await Promise.race([interrupted(), prepare(plan).then(() => runScenarios(plan))]), plan);
  } catch (error) {
    fail(error);
  }
  isEnding = true;
  stopChildren();
  if (!plan.keep) await cleanUp?.();
  stopChildren(); // an interrupted scenario may have started more
  process.exit();
}

main().catch((error) => {
  fail(error);
  process.exit();
});
