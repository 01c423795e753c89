/** `main.mjs WORK PART [FILE...]`, in the namespaces of image.sh. */
import { setTimeout as sleep } from "node:timers/promises";
import { Engine } from "./engine.mjs";

const CHECK_MS = 150_000;
const [work, part, ...names] = process.argv.slice(2);
const engine = new Engine(work);

/** Its containers are removed after it. */
async function check(what, body) {
  const began = performance.now();
  try {
    await Promise.race([body(), sleep(CHECK_MS).then(() => Promise.reject(new Error("it takes too long")))]);
    console.log(`ok: image: ${what} (${Math.round(performance.now() - began)} ms)`);
  } catch (error) {
    console.log(`FAILED: image: ${what}: ${String(error).replaceAll("\n", " ").slice(0, 900)}`);
    for (const one of engine.containers) console.error(one.process?.output.slice(-2_500));
  }
  await engine.removeAll();
}

const [run, compose, modules] = ["./docker-run.mjs", "./compose.mjs", "./modules.mjs"].map(
  (file) => () => import(file),
);
if (part === "quick") {
  await (await run()).checkDefaultCommand(engine, check);
  await (await compose()).checkFiles(engine, check, ["14"]);
  await (await modules()).checkModules(engine, check, { all: false });
} else if (part === "compose") await (await compose()).checkFiles(engine, check, names);
else if (part === "clients") await (await run()).checkClients(engine, check);
else if (part === "testcontainers") await (await modules()).checkModules(engine, check, { all: true });
else throw new Error(`there is no part ${part}`);
process.exit(0);
