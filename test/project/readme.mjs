// Does what README.md and the pages in docs/ tell a newcomer to do, for real and in a fresh clone, and compares what comes with what is shown there: the
// same lines, with other numbers, times and ids in them. One line a check, as the foreign clients have; red for a block, command or option that is not known.
// Blocks are told by what is in them; one marked `sh` is not run, its commands are looked up, and one of text or another language is only read.
// docs/runbook.mjs follows the procedures for security and for adding a broker, and docs/disaster-runbook.mjs the recovery of a lost cluster.
//
//   node test/project/readme.mjs [README]     another text instead, for trying this file itself
//   --no-runbook                      does not follow those procedures, which take minutes
import "../no-profile.mjs";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { retryUntil } from "../wait.mjs";
import { followDisasterRecovery } from "./docs/disaster-runbook.mjs";
import { followLifecycle, followSecurity, runbookPages } from "./docs/runbook.mjs";
import { helpText } from "./help-text.mjs";
import { collectLogsUntilExit, recordOutput } from "../node-logs.mjs";

const REPOSITORY = resolve(import.meta.dirname, "../..");
const WAIT_MS = 30_000;
const INSTALL_MS = 240_000;
/** A simulation is CPU-bound: the documented one takes 30 s on an idle machine, and longer next to other steps. */
const SIMULATION_MS = 240_000;
const DOCS = readdirSync(join(REPOSITORY, "docs"), { recursive: true }).filter(
  (name) => name.endsWith(".md") && !name.includes("node_modules"),
);
const PAGES = ["README.md", ...DOCS.map((name) => `docs/${name}`)];
const {
  values: options,
  positionals: [otherPage],
} = parseArgs({ allowPositionals: true, options: { "no-runbook": { type: "boolean" } } });
const text = (otherPage === undefined ? PAGES.map((page) => join(REPOSITORY, page)) : [otherPage])
  .map((page) => readFileSync(page, "utf8"))
  .join("\n");
const work = mkdtempSync(join(tmpdir(), "kontiki-readme-"));
const clone = join(work, "kontiki");
const require = createRequire(import.meta.url);
const counts = { passed: 0, failed: 0, skipped: 0 };

// ---- reading it

const blocks = [...text.matchAll(/^```(\w*)\n([^]*?)^```$/gm)].map(([, language, body]) => ({
  language,
  lines: body.trimEnd().split("\n"),
}));
const prose = text.replaceAll(/^```[^]*?^```$/gm, "");
const spoken = [
  ...[...prose.matchAll(/`([^`]+)`/g)].map(([, code]) => code.replaceAll(/\s+/g, " ")),
  ...blocks.filter((block) => block.language === "sh").flatMap(({ lines }) => lines.map(withoutComment)),
];

function withoutComment(line) {
  return line.replace(/\s+#.*/, "");
}

function kindOf({ language, lines }) {
  const body = lines.join("\n");
  if (language === "ts") return "program";
  if (language === "console") return "tutorial";
  if (lines[0] === "// worker.mjs") return "queue";
  if (language === "js") return "followed"; // by test/testing/kit/manual.cluster.test.ts
  if (["sh", "text", "python", "java", "go", "yaml"].includes(language)) return "shown";
  if (language === "properties" && lines[0].startsWith("# ")) return "followed"; // by docs/runbook.mjs
  if (language === "json") return JSON.parse(body) && "shown";
  if (body === "npm start") return "start";
  if (lines.length === 3 && lines[1].startsWith("echo hello | ")) return "first lines";
  if (body === "npm test") return "test";
  if (body.includes("kontiki is ready: ")) return "started";
  if (lines[0].startsWith("$ ")) return "session";
  if (lines.every((line) => /^[a-z.]+=\S*$/.test(line)))
    return lines.some((line) => line.startsWith("kontiki.http.listener=")) ? "settings" : "shown";
  return null;
}
const the = (kind) => blocks.find((block) => kindOf(block) === kind);

// ---- comparing

/** A line without what differs from run to run. */
function shape(line) {
  return line
    .replaceAll(/\b\d\d:\d\d:\d\d\.\d{3}\b/g, "TIME")
    .replaceAll(/\bcluster [\w-]{22}\b/g, "cluster ID")
    .replaceAll(/\b127\.0\.0\.1:\d+/g, "ADDRESS")
    .replaceAll(/\btrace [\da-f]{16}\b/g, "trace HASH")
    .replaceAll(/\b\d{1,3}(,\d{3})+\b/g, "N")
    .replaceAll(/\b\d+(\.\d+)?\b/g, "N")
    .replaceAll(/\s+/g, " ")
    .trim();
}
const shapes = (lines) => lines.map(shape).filter((line) => line !== "");

/** Throws where a line that is shown does not come; the order is free, for which node leads differs. */
function sameShape(shown, came) {
  const left = shapes(came);
  for (const line of shapes(shown)) {
    const at = left.indexOf(line);
    if (at < 0) throw new Error(`no line like <${line}> in: ${left.join(" / ").slice(0, 800)}`);
    left.splice(at, 1);
  }
  return left;
}

async function check(what, body) {
  const began = Date.now();
  try {
    await body();
    counts.passed += 1;
    console.log(`ok: README: ${what} (${Date.now() - began} ms)`);
    return true;
  } catch (error) {
    counts.failed += 1;
    console.log(`FAILED: README: ${what}: ${String(error.message).replaceAll(/\s+/g, " ").slice(0, 1500)}`);
    return false;
  }
}
function skip(what, why) {
  counts.skipped += 1;
  console.log(`skipped: README: ${what}: ${why}`);
}

const until = (what, holds, ms = WAIT_MS) => retryUntil(ms, what, holds, 200);

const isFree = (port) =>
  new Promise((done) => {
    const server = createServer();
    server.once("error", () => done(false));
    server.listen({ host: "127.0.0.1", port }, () => server.close(() => done(true)));
  });

/** The first of `count` ports in a row that are free here and `above` as well. */
async function freeRow(first, count, above) {
  for (let port = first; port < first + 4000; port += 10) {
    const row = [...new Set(Array.from({ length: count }, (_, i) => [port + i, port + i + above]).flat())];
    if ((await Promise.all(row.map(isFree))).every(Boolean)) return port;
  }
  throw new Error("no free ports");
}

// ---- doing it

const running = new Set();

/** A command line of the README in a process group of its own, as a terminal would run it. */
function launch(line, folder = clone) {
  const child = spawn("sh", ["-c", `exec ${line}`], { cwd: folder, detached: true, stdio: ["ignore", "pipe", "pipe"] });
  const one = { child, output: "", ended: null };
  running.add(one);
  recordOutput(line, child);
  child.stdout.on("data", (bytes) => (one.output += bytes));
  child.stderr.on("data", (bytes) => (one.output += bytes));
  child.on("exit", (code, signal) => {
    one.ended = signal ?? `code ${code}`;
    running.delete(one);
  });
  return one;
}

async function ready(one, word, ms) {
  await until(`"${word}" from it`, () => one.output.includes(word) || one.ended !== null, ms);
  if (one.ended !== null) throw new Error(`it ended with ${one.ended}: ${one.output.slice(-800)}`);
}

/** Ctrl-C: the terminal sends it to the whole group. */
async function stop(one) {
  process.kill(-one.child.pid, "SIGINT");
  await until("it ends", () => one.ended !== null, 20_000);
}

let port = 9092;
/** A command of the README, told of the ports that this run has where they are not those of `npm start`. */
function run(line, exitCode = 0) {
  const environment = port === 9092 ? process.env : { ...process.env, KONTIKI_BOOTSTRAP: `127.0.0.1:${port}` };
  const timeout = /\bsimulate\b/.test(line) ? SIMULATION_MS : WAIT_MS;
  const done = spawnSync("sh", ["-c", line], { cwd: clone, encoding: "utf8", timeout, env: environment });
  if (done.status !== exitCode) throw new Error(`<${line}> ended with ${done.status}: ${done.stdout}${done.stderr}`);
  return done.stdout.trimEnd().split("\n");
}

/** Splits a block into its `$ command` lines and their output. */
function stepsOf(lines) {
  const steps = [];
  for (const line of lines) {
    if (line.startsWith("$ ")) steps.push({ command: line.slice(2), shown: [] });
    else steps.at(-1).shown.push(line);
  }
  return steps;
}

/** Follows the tutorial, whose output is abridged. Its example process ID is replaced with that of the leader. */
async function tutorial(lines, cluster) {
  for (const { command, shown } of stepsOf(lines))
    await check(`tutorial: ${command}`, async () => {
      if (command.startsWith("kill -9 ")) {
        const [{ leader }] = JSON.parse(run("node dist/main.js topics describe payments --json").join("")).partitions;
        return process.kill(processOf(cluster, leader), "SIGKILL");
      }
      const expected = shown.filter((line) => line !== "...");
      const attempt = () => sameShape(expected, run(command, command.includes(" explain ") ? 2 : 0));
      if (/\b(describe|explain)\b/.test(command)) await until("the output matches", attempt, 15_000);
      else attempt();
    });
}

/** Returns the current process ID of a node, from the output of `npm start`. */
function processOf({ output }, id) {
  const restarts = [...output.matchAll(new RegExp(`^.*\\bnode ${id} .*as process (\\d+)`, "gm"))];
  return Number(restarts.at(-1)?.[1] ?? /^processes: (.*)/m.exec(output)[1].split(", ")[id - 1]);
}

/** Runs a block of commands. Read-only commands are retried until the cluster has settled. */
async function session(lines) {
  for (const { command, shown } of stepsOf(lines)) {
    await check(command, async () => {
      const attempt = () => {
        const more = sameShape(shown, run(command));
        if (more.length > 0) throw new Error(`it says more than is shown: ${more.join(" / ")}`);
        return true;
      };
      if (/\b(create|delete|alter|produce)\b/.test(command)) attempt();
      else await until("it looks as shown", attempt, 15_000);
    });
  }
}

/** What stands before a command of ours in a container. No engine runs here, so that command goes to the cluster of `npm start`. */
const IN_CONTAINER = /(docker exec -it? kontiki|kubectl exec -it? kontiki-controller-0 --) kontiki /;

/** Start, write, read. @param count how many records the topic has afterwards */
async function firstLines([start, write, read], count) {
  if (!/^(npm start$|docker build .* && docker run |helm install kontiki )/.test(start))
    throw new Error("this way to start is not known");
  for (const [path] of start.matchAll(/\bdeploy\/\S+/g))
    if (!existsSync(join(clone, path))) throw new Error(`there is no ${path}`);
  const here = (line) => line.replace(IN_CONTAINER, "node dist/main.js ");
  sameShape(["1 record acknowledged"], run(here(write)));
  const reader = launch(`env KONTIKI_BOOTSTRAP=127.0.0.1:${port} ${here(read)}`);
  await until("it prints the record", () => reader.output === "hello\n".repeat(count));
  await stop(reader);
}

/** The worker of docs/develop/queues.md, after the commands that stand before it. */
async function queue(lines) {
  for (const command of spoken.filter((code) =>
    /kontiki (topics create mails --partitions 1|produce mails)$/.test(code),
  ))
    run(command.replace("kontiki ", "node dist/main.js "));
  writeFileSync(join(clone, "worker.mjs"), lines.join("\n").replace("localhost:9092", `localhost:${port}`));
  const worker = launch("node worker.mjs");
  await ready(worker, "mail to ada@example.org\n");
  await stop(worker);
}

/** The settings block as a file, with folders and ports of this run: the node becomes ready, and says so where the README says it does. */
async function node(lines) {
  const ports = new Map();
  let next = await freeRow(21_000, 10, 0);
  const settings = lines.map((line) =>
    line.replaceAll(
      /127\.0\.0\.1:(\d+)/g,
      (_, given) => `127.0.0.1:${ports.get(given) ?? ports.set(given, next++).get(given)}`,
    ),
  );
  writeFileSync(join(clone, "FILE"), `${settings.join("\n")}\n`);
  const command = spoken.find((code) => code.startsWith("node dist/main.js node --config"));
  if (command === undefined) throw new Error("it does not say how to run a node");
  const one = launch(command);
  try {
    const http = /kontiki\.http\.listener=(\S+)/.exec(settings.join("\n"))[1];
    await until(
      "/ready says yes",
      async () => one.ended !== null || (await fetch(`http://${http}/ready`)).status === 200,
    );
    if (one.ended !== null) throw new Error(`it ended with ${one.ended}: ${one.output}`);
    if ((await fetch(`http://${http}/live`)).status !== 200) throw new Error("/live does not say yes");
    if (!/^# TYPE \w+/m.test(await (await fetch(`http://${http}/metrics`)).text()))
      throw new Error("/metrics are not Prometheus's");
    const bootstrap = /listeners=PLAINTEXT:\/\/([^,]+)/.exec(settings.join("\n"))[1];
    run(`node dist/main.js topics create of-a-file --bootstrap ${bootstrap}`);
  } finally {
    if (one.ended === null) await stop(one);
  }
}

/** A command of the README as it stands, but for where the clone is. */
function install(beginning, folder) {
  const line = spoken.find((code) => code.startsWith(beginning));
  if (line === undefined) throw new Error(`it does not say <${beginning}...>`);
  const parts = line.replaceAll("/path/to/kontiki", clone).split(" ");
  const env = { ...process.env, npm_config_prefer_offline: "true", npm_config_audit: "false" }; // the clone has fetched the same
  const done = spawnSync(parts[0], parts.slice(1), { cwd: folder, encoding: "utf8", timeout: INSTALL_MS, env });
  if (done.status !== 0) throw new Error(`<${line}> ended with ${done.status ?? done.signal}: ${done.stderr}`);
}

/** The TypeScript block in a project that has installed the package: its types hold, and it runs to its end. */
function program(lines) {
  const folder = join(work, "user");
  mkdirSync(folder);
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  install("npm pack --silent", clone);
  if (existsSync(join(clone, "dist/_virtual"))) throw new Error("the build of `npm start` is left in the package");
  install("npm install /path/to/kontiki/", folder);
  writeFileSync(join(folder, "program.ts"), `${lines.join("\n")}\n`);
  const tsc = join(clone, "node_modules/typescript/bin/tsc");
  const types = [
    "--module",
    "nodenext",
    "--target",
    "esnext",
    "--strict",
    "--skipLibCheck",
    "--typeRoots",
    join(clone, "node_modules/@types"),
    "--types",
    "node",
  ];
  const checked = spawnSync(process.execPath, [tsc, ...types, "program.ts"], {
    cwd: folder,
    encoding: "utf8",
    timeout: WAIT_MS * 2,
  });
  if (checked.status !== 0) throw new Error(`its types do not hold: ${checked.stdout}`);
  const done = spawnSync(process.execPath, ["program.js"], { cwd: folder, encoding: "utf8", timeout: WAIT_MS });
  if (done.status !== 0) throw new Error(`it ended with ${done.status ?? done.signal}: ${done.stderr}`);
}

// ---- what is said between the blocks

const help = new Map();
/** Options and subcommands of a command, from its own help. */
function helpOf(path) {
  const key = path.join(" ");
  if (!help.has(key)) {
    const said = helpText(clone, path);
    const section = (name) =>
      [...said.matchAll(new RegExp(`^${name}:\\n((?: .*\\n?)+)`, "gm"))].map(([, rows]) => rows).join("");
    help.set(key, {
      options: new Set([...section("Options").matchAll(/--[\w-]+/g)].map(([option]) => option)),
      commands: new Set(
        [...section("(?!Options|Arguments|Examples)[A-Z][\\w ,]*").matchAll(/^ {2}([\w-]+)/gm)].map(([, name]) => name),
      ),
    });
  }
  return help.get(key);
}

/** Every command and option of a line that the command line itself knows; `a|b` stands for either. */
function checkCommand(words) {
  let paths = [[]];
  const rest = [...words];
  while (rest.length > 0 && !rest[0].startsWith("-") && helpOf(paths[0]).commands.size > 0) {
    const names = rest.shift().split("|");
    for (const name of names)
      if (!helpOf(paths[0]).commands.has(name)) throw new Error(`there is no command ${[...paths[0], name].join(" ")}`);
    paths = names.map((name) => [...paths[0], name]);
  }
  if (paths[0].join(" ") === "backup") paths = [["backup", "create"]]; // Its help says that it is short for that.
  if (paths[0].join(" ") === "takeover") paths = [["takeover", "run"]]; // So does this one's.
  for (const option of rest.filter((word) => word.startsWith("--"))) {
    for (const path of paths)
      if (!helpOf(path).options.has(option)) throw new Error(`${path.join(" ")} has no option ${option}`);
  }
}

function checkSpoken(code) {
  const scripts = JSON.parse(readFileSync(join(clone, "package.json"), "utf8")).scripts;
  const words = code.split(" ");
  if (code.startsWith("kontiki ") && words.includes("|")) return checkSpoken(code.split(" | ")[0]);
  if (/^npm (install|pack)\b/.test(code)) return false; // done for the program, and by test/e2e/installed.e2e.test.ts
  if (code === "--detectOpenHandles") return false; // Jest's
  if (code === "takeover.json") return false; // in a node's folder
  if (/^kontiki\/\w+$/.test(code)) createRequire(join(clone, "package.json")).resolve(code);
  else if (code.startsWith("npm ")) {
    const name = words[1] === "run" ? words[2] : words[1];
    if (scripts[name] === undefined) throw new Error(`package.json has no script ${name}`);
    const cut = words.indexOf("--");
    if (cut > 0 && scripts[name].startsWith("node dist/main.js "))
      checkCommand([...scripts[name].replace(/^node dist\/main\.js /, "").split(" "), ...words.slice(cut + 1)]);
  } else if (code.startsWith("kontiki ") && words.length > 1) checkCommand(words.slice(1));
  else if (code.startsWith("node dist/main.js ")) checkCommand(words.slice(2));
  else if (/^--\w/.test(code)) {
    const commands = [...helpOf([]).commands].filter((name) => name !== "help");
    const everywhere = commands.flatMap((name) => [[name], ...[...helpOf([name]).commands].map((sub) => [name, sub])]);
    if (!everywhere.some((path) => helpOf(path).options.has(words[0].split("=")[0])))
      throw new Error(`no command has the option ${words[0]}`);
  } else if (/^kontiki\.[a-z.]+(=.*)?$/.test(code)) {
    const { isSettingName } = require(join(clone, "dist/node/settings.js"));
    if (!isSettingName(code.split("=")[0])) throw new Error("there is no such setting");
  } else if (/^(kafka|connect|zookeeper)-/.test(code))
    return false; // Kafka's own tools
  else if (/^[\w./-]+\.(md|sh|json|mjs)$/.test(code) || /^\.?[\w-]+\/[\w./-]+$/.test(code)) {
    if (!existsSync(join(clone, code)) && !code.startsWith("./data")) throw new Error("there is no such file");
  } else return false;
  return true;
}

async function main() {
  for (const block of blocks)
    if (kindOf(block) === null)
      await check(`block <${block.lines[0]}>`, () =>
        Promise.reject(new Error("this kind of block is not known: teach test/project/readme.mjs to run it")),
      );
  for (const kind of ["first lines", "start", "started", "test", "session", "program", "settings", "queue", "tutorial"])
    if (the(kind) === undefined) await check(`a block of kind ${kind}`, () => Promise.reject(new Error("it is gone")));

  execFileSync("git", ["clone", "--quiet", "--depth", "1", `file://${REPOSITORY}`, clone]);
  const quiet = (await Promise.all([9092, 9093, 9094, 10_092, 10_093, 10_094].map(isFree))).every(Boolean);
  if (!quiet) port = await freeRow(22_000, 3, 1000);
  const command = quiet ? "npm start" : `npm start -- --port ${port}`;
  let cluster = null;
  const up = await check(`${command} in a fresh clone: installs, builds, runs`, async () => {
    cluster = launch(command);
    await ready(cluster, "Ctrl-C stops it.", INSTALL_MS);
    if (existsSync(join(clone, "node_modules/typescript"))) throw new Error("it has installed the tools too");
    console.log(`   cold: ${/kontiki is ready.*/.exec(cluster.output)[0]}`);
  });
  if (!up) return;
  await check("it says what is shown", () =>
    Promise.resolve(sameShape(the("started").lines, cluster.output.split("\n"))),
  );
  for (const code of new Set(spoken)) {
    let meant = true;
    try {
      meant = checkSpoken(code);
    } catch (error) {
      await check(`\`${code}\``, () => Promise.reject(error));
      continue;
    }
    if (meant) await check(`\`${code}\``, () => Promise.resolve());
  }
  for (const [i, { lines }] of blocks.filter((block) => kindOf(block) === "first lines").entries())
    await check(`write and read after <${lines[0]}>`, () => firstLines(lines, i + 1));
  for (const block of blocks) if (kindOf(block) === "session") await session(block.lines);
  await check("its queue sends a job and does it", () => queue(the("queue").lines));
  const kcat = cluster.output.split("\n").find((line) => line.startsWith("  kcat "));
  if (spawnSync("sh", ["-c", "command -v kcat"]).status !== 0) skip("the line to paste for kcat", "kcat is not here");
  else
    await check(`the line to paste for kcat: ${kcat.trim()}`, () =>
      Promise.resolve(sameShape([" 3 brokers:"], run(kcat))),
    );
  await check("a killed node comes back with kontiki revive", async () => {
    process.kill(Number(/^processes: \d+, (\d+)/m.exec(cluster.output)[1]), "SIGKILL");
    await ready(cluster, 'restarting in 20 s, or immediately with "node dist/main.js revive');
    const revived = run("node dist/main.js revive");
    sameShape(["node 2 is back as process 4714"], revived);
    // run() blocks the event loop, so the cluster's output is still unread. The tutorial requires the new process ID.
    await until("the cluster reports the new process", () =>
      revived.includes(`node 2 is back as process ${processOf(cluster, 2)}`),
    );
    await until("all is healthy", () => run("node dist/main.js status"));
  });
  for (const block of blocks) if (kindOf(block) === "tutorial") await tutorial(block.lines, cluster);
  await check("Ctrl-C stops it, in good order", async () => {
    await stop(cluster);
    if (!cluster.output.includes("leaders moved")) throw new Error(`nodes left at once: ${cluster.output.slice(-500)}`);
  });
  await check("npm start again: nothing to install, a changed source is built, and the data is there", async () => {
    const source = join(clone, "src/cli/dev/run-local-cluster.ts");
    const before = readFileSync(source, "utf8");
    writeFileSync(source, before.replace("Ctrl-C stops it.", "Ctrl-C stops it. Changed."));
    const again = launch(command);
    await ready(again, "Ctrl-C stops it. Changed.").finally(() => writeFileSync(source, before));
    if (again.output.includes("installing")) throw new Error("it installs again");
    console.log(`   warm: ${/kontiki is ready.*/.exec(again.output)[0]}`);
    await until("the topic is listed", () =>
      run("node dist/main.js topics list").some((line) => line.startsWith("orders ")),
    );
    await stop(again);
  });
  await check("one node by a file", () => node(the("settings").lines));
  const programs = blocks.filter(
    (block) => kindOf(block) === "program" && /from "kontiki(\/testing)?"/.test(block.lines[0]),
  );
  await check("clusters in a test process", () => Promise.resolve(program(programs.flatMap(({ lines }) => lines))));
  if (otherPage === undefined && !options["no-runbook"]) {
    for (const follow of [followSecurity, followLifecycle])
      await follow(runbookPages(clone), join(clone, "dist/main.js"), check);
    await followDisasterRecovery(clone, check);
  }
}

collectLogsUntilExit("readme");
try {
  await main();
} finally {
  for (const one of running) process.kill(-one.child.pid, "SIGKILL");
  rmSync(work, { recursive: true, force: true });
}
console.log(`README: ${counts.passed} checks passed, ${counts.failed} failed, ${counts.skipped} skipped`);
if (process.env.KONTIKI_CI_COUNTS !== undefined)
  appendFileSync(process.env.KONTIKI_CI_COUNTS, `${counts.passed} ${counts.failed} ${counts.skipped}\n`);
process.exitCode = counts.failed === 0 ? 0 : 1;
