// The build: a .js and a .d.ts in dist/ for each module, the bundles, the console's page and the forwarding files.
// It checks no types, which is left to `npm run check`, and it does nothing if dist/ is up to date.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { filesIn, hashOfInputs, isBuiltFrom, markBuiltFrom, replaceDist } from "./dist.mjs";

const root = resolve(import.meta.dirname, "../..");

/** @returns a map from path to text, or null if the compiler has reported errors */
function compile() {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-build-"));
  try {
    const command = [".ci/build/tsc.mjs", "-p", "tsconfig.build.json", "--noCheck", "--outDir", folder];
    // The standard output of `npm pack` is the name of the package, so errors go to standard error.
    if (spawnSync(process.execPath, command, { cwd: root, stdio: ["ignore", 2, 2] }).status !== 0) return null;
    return new Map(filesIn(folder).map((name) => [name, readFileSync(join(folder, name), "utf8")]));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function hasBundler() {
  try {
    await import("rolldown");
    return true;
  } catch (error) {
    const [reason] = error.message.split("\n");
    console.error(
      `the console has no page, and kontiki/testing and kontiki/queue load more slowly, since the bundler does not run here: ${reason}`,
    );
    return false;
  }
}

const inputs = hashOfInputs("full");
if (!isBuiltFrom(inputs)) {
  const modules = compile();
  if (modules === null) process.exit(1);
  if (await hasBundler()) {
    const [{ bundles }, { page }] = [await import("./bundle.mjs"), await import("./page.mjs")];
    replaceDist(new Map([...modules, ...(await bundles()), ...(await page())]));
    markBuiltFrom(inputs);
  } else replaceDist(modules);
}
