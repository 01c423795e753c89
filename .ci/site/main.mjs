// Builds the manual into a static site with search, in site/. The generator is installed in .ci/site on first use.
//
//   npm run site -- [--serve] [--port 4173] [--base /PATH/]
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { NPM_CI, run, say } from "../release/run.mjs";

const ROOT = resolve(import.meta.dirname, "../..");
const GENERATOR = join(ROOT, ".ci/site");
const OUTPUT = join(ROOT, "site");
/** Pages link only to these, because the npm package contains nothing else. */
const SOURCES = ["README.md", "LICENSE", "docs", "deploy", ".github/CONTRIBUTING.md", ".github/SECURITY.md"];

function installGenerator() {
  const lock = readFileSync(join(GENERATOR, "package-lock.json"), "utf8");
  const installed = join(GENERATOR, "node_modules/.installed-lock");
  if (existsSync(installed) && readFileSync(installed, "utf8") === lock) return;
  say("installing the site generator");
  run("npm", NPM_CI, { cwd: GENERATOR, shell: process.platform === "win32" });
  writeFileSync(installed, lock);
}

/** Pages are compiled as modules that import the generator's packages, so they are built from a copy next to those. */
function copySources(directory) {
  const filter = (path) => basename(path) !== "node_modules";
  for (const source of SOURCES)
    cpSync(join(ROOT, source), join(directory, source.replace(/^\./, "")), { recursive: true, filter });
  symlinkSync(join(GENERATOR, "node_modules"), join(directory, "node_modules"), "junction");
  mkdirSync(join(directory, ".vitepress"));
  for (const name of ["config.mjs", "search.mjs"]) cpSync(join(GENERATOR, name), join(directory, ".vitepress", name));
}

async function main() {
  const { values } = parseArgs({
    options: {
      serve: { type: "boolean" },
      port: { type: "string", default: "4173" },
      base: { type: "string", default: "/" },
    },
  });
  const base = `/${values.base}/`.replaceAll(/\/+/g, "/");
  installGenerator();
  const { build, serve } = await import("./generator.mjs");
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "kontiki-site-")));
  try {
    copySources(directory);
    await build(directory, { outDir: OUTPUT, base });
  } finally {
    rmSync(directory, { recursive: true });
  }
  run(process.execPath, [".ci/build/prepare.mjs", "--to-run"], { cwd: ROOT });
  run(process.execPath, ["dist/main.js", "compare", "--watch", "--report", join(OUTPUT, "failover.html")], {
    cwd: ROOT,
  });
  if (!values.serve) return console.log('The site is in site/. To view it, run "npm run site -- --serve".');
  const { url } = await serve(OUTPUT, Number(values.port), base);
  console.log(`Serving site/ at ${url}. Press Ctrl-C to stop.`);
}

await main().catch((error) => {
  console.error(`site: ${error.message}`);
  process.exitCode = 1;
});
