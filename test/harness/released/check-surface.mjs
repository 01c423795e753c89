#!/usr/bin/env node
// Prints what programs and people can rely on, a line each: commands and options, the names of each entry point, APIs with versions, metrics, routes, keys of --json output.
//   check-surface.mjs [--against FILE...]     with the surface.txt of released builds: prints what is gone, and fails if anything is
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { helpText } from "../../project/help-text.mjs";
import { collectLogsUntilExit, recordOutput } from "../../node-logs.mjs";
import { hasExited, launch, stopProcess } from "../../launch.mjs";
import { retryUntil } from "../../wait.mjs";

const port = 20192;
const lines = new Set();
const kontiki = (...args) =>
  execFileSync("node", ["dist/main.js", ...args], {
    encoding: "utf8",
    env: { ...process.env, KONTIKI_BOOTSTRAP: `127.0.0.1:${port}` },
  });

function commands(path) {
  const help = helpText(".", path);
  for (const [, flag] of help.matchAll(/^ {2}(?:-\w, )?(--[\w-]+)/gm)) lines.add(`option ${[...path, flag].join(" ")}`);
  for (const [, flag] of help.matchAll(/^ {2}--[\w-]+, (--[\w-]+)/gm)) lines.add(`option ${[...path, flag].join(" ")}`);
  const below = [...help.matchAll(/^(?!Options|Arguments|Examples)[A-Z][\w ,]*:\n((?: .*\n?)+)/gm)]
    .map(([, rows]) => rows)
    .join("");
  for (const [, name] of below.matchAll(/^ {2}([a-z][\w-]*)/gm))
    if (name !== "help") {
      lines.add(`command ${[...path, name].join(" ")}`);
      commands([...path, name]);
    }
}

const keys = (value, path) => {
  if (Array.isArray(value)) return value.forEach((one) => keys(one, `${path}[]`));
  if (value !== null && typeof value === "object")
    for (const [key, one] of Object.entries(value)) {
      if (!path.endsWith("configs")) {
        lines.add(`json ${path}.${key}`);
        keys(one, `${path}.${key}`);
      }
    }
};

function apiVersions() {
  return new Promise((resolve, reject) => {
    const socket = connect(port, "127.0.0.1", () =>
      socket.write(Buffer.from([0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff])),
    );
    let got = Buffer.alloc(0);
    socket.on("error", reject).on("data", (bytes) => {
      got = Buffer.concat([got, bytes]);
      if (got.length < 4 || got.length < 4 + got.readInt32BE(0)) return;
      socket.destroy();
      const count = got.readInt32BE(10);
      for (let i = 0, at = 14; i < count; i++, at += 6)
        for (let v = got.readInt16BE(at + 2); v <= got.readInt16BE(at + 4); v++)
          lines.add(`api ${got.readInt16BE(at)} v${v}`);
      resolve();
    });
  });
}

/** What each entry point gives to `require`, and what its declarations export, with the members of each type. */
function entryPoints() {
  const require = createRequire(resolve("package.json"));
  const ts = require("typescript");
  const entries = ["kontiki", "kontiki/testing", "kontiki/queue", "kontiki/testcontainers"];
  const typesOf = (entry) => require.resolve(entry).replace(/\.js$/, ".d.ts");
  const options = { module: ts.ModuleKind.NodeNext, lib: ["lib.es5.d.ts"], types: [] };
  const program = ts.createProgram(entries.map(typesOf), options);
  const checker = program.getTypeChecker();
  const isOurs = ({ name, declarations = [] }) =>
    /^[a-z]/i.test(name) && declarations.some((one) => one.getSourceFile().fileName.startsWith(resolve("dist")));
  for (const entry of entries) {
    // That one needs a package which is not installed here: test/harness/foreign/testcontainers.sh loads it.
    for (const name of entry === "kontiki/testcontainers" ? [] : Object.keys(require(entry)))
      lines.add(`value ${entry} ${name}`);
    const module = checker.getSymbolAtLocation(program.getSourceFile(typesOf(entry)));
    for (const symbol of checker.getExportsOfModule(module)) {
      lines.add(`name ${entry} ${symbol.name}`);
      const type = checker.getDeclaredTypeOfSymbol(symbol);
      for (const variant of type.isUnion() ? type.types : [type])
        for (const member of variant.getProperties().filter(isOurs))
          lines.add(`name ${entry} ${symbol.name}.${member.name}`);
    }
  }
}

/** The routes of `dev --control` with their fields, as `GET /` lists them. */
async function controlRoutes() {
  const dev = spawn("node", ["dist/main.js", "dev", "--control", "0", "--idle"], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  recordOutput("dev", dev);
  try {
    for await (const line of createInterface(dev.stdout)) {
      const url = /^control: (http:\S+)/.exec(line)?.[1];
      if (url === undefined) continue;
      const routes = await (await fetch(url, { headers: { connection: "close" } })).json();
      for (const [route, does] of Object.entries(routes)) {
        lines.add(`control ${route}`);
        for (const field of /; takes (.*)$/.exec(does)?.[1].split(", ") ?? []) lines.add(`control ${route} ${field}`);
      }
      return;
    }
  } finally {
    await stopProcess(dev, "SIGTERM");
  }
}

const get = (path) => fetch(`http://127.0.0.1:${port + 2}${path}`, { headers: { connection: "close" } });
const folder = mkdtempSync(join(tmpdir(), "surface-"));
writeFileSync(
  join(folder, "one.properties"),
  `node.id=1\nprocess.roles=broker,controller\ncontroller.quorum.voters=1@127.0.0.1:${port + 1}\ncontroller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${port + 1}\nlog.dirs=${folder}/data\noffsets.topic.replication.factor=1\noffsets.topic.num.partitions=1\nkontiki.http.listener=127.0.0.1:${port + 2}\n`,
);
collectLogsUntilExit("surface");
const args = ["dist/main.js", "node", "--config", join(folder, "one.properties")];
const node = launch("node", args, { logFile: join(folder, "node.log") });
try {
  await retryUntil(60_000, "the node is ready", async () => hasExited(node.child) || (await get("/ready")).ok, 100);
  commands([]);
  await apiVersions();
  kontiki("topics", "create", "t", "--partitions", "1");
  execFileSync("node", ["dist/main.js", "produce", "t", "--key-separator", ":"], {
    input: "a:1\n",
    env: { ...process.env, KONTIKI_BOOTSTRAP: `127.0.0.1:${port}` },
  });
  for (const [name, ...args] of [["status"], ["topics list"], ["topics describe", "t"], ["groups list"]])
    keys(JSON.parse(kontiki(...name.split(" "), ...args, "--json")), name);
  keys(JSON.parse(kontiki("consume", "t", "--no-follow", "--json")), "consume");
  for (const route of ["/live", "/ready", "/metrics"]) if ((await get(route)).ok) lines.add(`route ${route}`);
  for (const [, name] of (await (await get("/metrics")).text()).matchAll(/^# TYPE (\S+)/gm))
    lines.add(`metric ${name}`);
  await controlRoutes();
  entryPoints();
  const types = readFileSync("dist/index.d.ts", "utf8");
  for (const [, names] of types.matchAll(/export \{([^}]*)\}/g))
    for (const name of names.split(",")) lines.add(`export ${name.trim()}`);
} finally {
  await node.stop("SIGTERM");
  rmSync(folder, { recursive: true, force: true });
}
const now = [...lines].sort();
if (!process.argv.includes("--against")) console.log(now.join("\n"));
else
  for (const against of process.argv.slice(process.argv.indexOf("--against") + 1)) {
    const gone = readFileSync(against, "utf8")
      .trim()
      .split("\n")
      .filter((line) => !lines.has(line));
    for (const line of gone) console.log(`gone: ${line}`);
    console.log(`${now.length} now; ${gone.length} of those in ${against} gone`);
    if (gone.length > 0) process.exitCode = 1;
  }
