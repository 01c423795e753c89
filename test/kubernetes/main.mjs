/** `npm run test:kubernetes [-- NAMES]`: scenarios in a real Kubernetes on this machine, and one table. Without it, it says what is missing and ends with code 0. */
import { parseArgs } from "node:util";
import { appendFileSync, existsSync, writeFileSync } from "node:fs";
import { Cluster, k, loadImages, makeNamespace, removeNamespace } from "./cluster.mjs";
import { lab, missingLab, ROOT } from "./lab.mjs";
import { LAYOUTS, SCENARIOS as PLAIN } from "./scenarios.mjs";
import { TEAMS } from "./scenarios-teams.mjs";
import { NAMES } from "./scenarios-names.mjs";
import { PORT_SCENARIOS } from "./scenarios-ports.mjs";
import { RUNBOOKS } from "./scenarios-runbooks.mjs";
import { SCHEMAS } from "./scenarios-schemas.mjs";
import { TAKEOVERS } from "./scenarios-takeover.mjs";
import { UPGRADES } from "./scenarios-upgrades.mjs";
import { SECURE } from "./secure.mjs";

const SCENARIOS = {
  ...PLAIN,
  ...UPGRADES,
  ...SECURE,
  ...PORT_SCENARIOS,
  ...TEAMS,
  ...NAMES,
  ...RUNBOOKS,
  ...SCHEMAS,
  ...TAKEOVERS,
};

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    keep: { type: "boolean", default: false },
    helm: { type: "string", default: "4" },
    json: { type: "string" },
    list: { type: "boolean", default: false },
  },
});
const names = positionals.length > 0 ? positionals : Object.keys(SCENARIOS).filter((name) => !SCENARIOS[name].isByName);
const unknown = names.filter((name) => SCENARIOS[name] === undefined);
const say = (text) => process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${text}\n`);

function count(passed, failed, skipped) {
  if (process.env.KONTIKI_CI_COUNTS !== undefined)
    appendFileSync(process.env.KONTIKI_CI_COUNTS, `${passed} ${failed} ${skipped}\n`);
}

async function bring(cluster, layout) {
  const { pods, values } = LAYOUTS[layout];
  if (cluster.layout === layout && layout !== "none") return;
  if (cluster.layout !== "none") await cluster.remove();
  cluster.values = new Cluster(cluster.helm, values).values;
  if (pods > 0) await cluster.install();
  cluster.layout = layout;
}

async function main() {
  if (options.list || unknown.length > 0) {
    if (unknown.length > 0) say(`there is no scenario ${unknown.join(", ")}`);
    for (const [name, { what }] of Object.entries(SCENARIOS)) process.stdout.write(`  ${name.padEnd(14)} ${what}\n`);
    return unknown.length > 0 ? 2 : 0;
  }
  const missing = missingLab();
  if (missing !== null) {
    say(`no Kubernetes here, nothing was tried: ${missing}`);
    count(0, 0, names.length);
    return 0;
  }
  if (!existsSync(`${ROOT}/dist/main.js`)) {
    say("there is no build: npm run build");
    return 1;
  }
  const rows = [];
  const wasUp = await lab(["status"])
    .then((text) => /node1/.test(text))
    .catch(() => false);
  if (!wasUp) {
    const trouble = await lab(["down"], { forMs: 120_000 }) // of a run that was cut off
      .then(() => lab(["up"], { forMs: 180_000 }))
      .then(
        () => null,
        (error) => error.message,
      );
    if (trouble !== null) {
      say(`Kubernetes does not come up here, nothing was tried: ${trouble}`);
      count(0, 0, names.length);
      return 0;
    }
  }
  try {
    say("Kubernetes is up");
    await loadImages();
    await makeNamespace();
    say("images are loaded");
    const cluster = Object.assign(new Cluster(`helm${options.helm}`, {}), { layout: "none" });
    for (const name of names) {
      const { what, layout, play } = SCENARIOS[name];
      const fromMs = Date.now();
      try {
        await bring(cluster, layout);
        const figures = await play({ cluster });
        if (name === "fresh") cluster.layout = "three";
        rows.push({ name, what, ok: true, figures });
        say(`ok    ${name} (${Math.round((Date.now() - fromMs) / 1_000)} s): ${figures}`);
      } catch (error) {
        rows.push({ name, what, ok: false, figures: error.message });
        say(`FAIL  ${name}: ${error.message}`);
        await tellWhy();
        if (options.keep) break;
        await cluster.remove().catch((problem) => say(problem.message));
        cluster.layout = "none";
      }
    }
  } finally {
    if (!options.keep)
      await (wasUp ? removeNamespace() : lab(["down"], { forMs: 120_000 })).catch((error) => say(error.message));
  }
  const width = Math.max(...rows.map((row) => row.what.length));
  process.stdout.write(
    `\n${rows.map((row) => `${row.ok ? "ok  " : "FAIL"}  ${row.what.padEnd(width)}  ${row.figures.split("\n")[0]}`).join("\n")}\n`,
  );
  if (options.json !== undefined) writeFileSync(options.json, JSON.stringify(rows, null, 2));
  const failed = rows.filter((row) => !row.ok).length;
  count(rows.length - failed, failed, 0);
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

main().then(
  (code) => process.exit(code),
  (error) => {
    say(error.stack);
    process.exit(1);
  },
);
