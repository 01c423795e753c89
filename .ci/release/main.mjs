// Makes everything that is published, from the last commit, and publishes nothing. docs/internals/development.md#releases
//
//   npm run release [-- FOLDER]     by default into release/
//   npm run release -- --pin        writes today's versions of the image's packages to .ci/release/pins.json
//
// This file only exports the commit. The rest runs from that export, so nothing else in the work tree can change a byte.
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { NPM_CI, Refusal, run, say } from "./run.mjs";

const repository = resolve(import.meta.dirname, "../..");
const git = (...words) => run("git", words, { cwd: repository }).toString().trim();

async function release(out, work) {
  const [id, seconds] = git("log", "-1", "--no-show-signature", "--format=%H %ct").split(" ");
  if (git("status", "--porcelain") !== "") say("changes that are not committed are left out");
  say(`exporting ${id}`);
  const source = join(work, "source");
  mkdirSync(source);
  git("-c", "tar.umask=022", "archive", "--output", `${source}.tar`, id);
  run("tar", ["-xf", `${source}.tar`, "-C", source]);
  run("npm", NPM_CI, { cwd: join(source, ".ci/release") });
  const { make } = await import(pathToFileURL(join(source, ".ci/release/make.mjs")).href);
  const time = new Date(seconds * 1000).toISOString().replace(".000", "");
  await make({ source, work, out, commit: { id, time } });
}

function folderFor(given) {
  const out = given === undefined ? join(repository, "release") : resolve(process.env.INIT_CWD ?? ".", given);
  const own = ["SHA256SUMS", "chart", "docker", "image", "npm", "sbom", ".DS_Store"];
  const isRelease = (names) => names.includes("SHA256SUMS") && names.every((name) => own.includes(name));
  const names = existsSync(out) ? readdirSync(out) : [];
  if (names.length > 0 && !isRelease(names))
    throw new Refusal(`${out} has other files than a release: name a new folder`);
  return out;
}

const [given, ...more] = process.argv.slice(2);
if (more.length > 0 || (given?.startsWith("-") && given !== "--pin")) {
  console.error("usage: npm run release [-- FOLDER | --pin]");
  process.exit(given === "--help" ? 0 : 2);
}
process.umask(0o022); // npm takes the modes of the package's files from the disk
const work = mkdtempSync(join(tmpdir(), "kontiki-release-"));
process.on("exit", () => rmSync(work, { recursive: true, force: true }));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));
try {
  if (given === "--pin") (await import("./pins.mjs")).writePins(work);
  else await release(folderFor(given), work);
} catch (error) {
  if (error.name !== "Refusal" && error.syscall === undefined) throw error;
  console.error(`no release: ${error.message}`);
  process.exitCode = 1;
}
