// The folder dist/: how a build replaces what is in it, and whether it has to.
import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { addForwarders } from "../compat/forward.mjs";

const root = resolve(import.meta.dirname, "../..");
const dist = join(root, "dist");
/** It lies outside dist/, all of which is published. */
const STAMP_FILE = join(root, "node_modules/.cache/build-stamp");

/** @returns the paths below a folder, sorted, with forward slashes */
export function filesIn(folder) {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { withFileTypes: true })
    .flatMap((entry) =>
      entry.isDirectory() ? filesIn(join(folder, entry.name)).map((name) => `${entry.name}/${name}`) : [entry.name],
    )
    .sort();
}

/** A hash of all that a build reads. Taken before the build, it does not cover a file that is saved meanwhile. */
export function hashOfInputs(kind) {
  const sources = ["src", ".ci/build", ".ci/compat"]
    .flatMap((directory) => filesIn(join(root, directory)).map((name) => `${directory}/${name}`))
    .filter((path) => !path.includes("/.")); // editors leave hidden files
  const hash = createHash("sha256").update(kind);
  for (const name of [...sources, "package.json", "package-lock.json", "tsconfig.json", "tsconfig.build.json"])
    if (existsSync(join(root, name))) hash.update(`\0${name}\0`).update(readFileSync(join(root, name)));
  return hash.digest("hex");
}

/** The stamp covers dist/ as well, so it no longer holds once anything else has added, changed or removed a file. */
function stampOf(inputs) {
  const hash = createHash("sha256").update(inputs);
  for (const name of filesIn(dist)) hash.update(`${name} ${statSync(join(dist, name)).mtimeMs}\n`);
  return hash.digest("hex");
}

export const isBuiltFrom = (inputs) => existsSync(STAMP_FILE) && readFileSync(STAMP_FILE, "utf8") === stampOf(inputs);

export function markBuiltFrom(inputs) {
  mkdirSync(dirname(STAMP_FILE), { recursive: true });
  writeFileSync(STAMP_FILE, stampOf(inputs));
}

/** Leaves these files and the forwarding files in dist/, and no others. @param files a map from path to text */
export function replaceDist(files) {
  addForwarders(files);
  // Old files go first: where names ignore case, one of them may be a new file under its former spelling.
  for (const name of filesIn(dist)) if (!files.has(name)) remove(join(dist, name));
  for (const [name, text] of files) write(join(dist, name), text);
}

function remove(file) {
  rmSync(file);
  for (let folder = dirname(file); folder !== dist && readdirSync(folder).length === 0; folder = dirname(folder))
    rmdirSync(folder);
}

/** A cluster or a test may be reading the file, so it is replaced in one step, and only if it differs. */
function write(file, text) {
  const before = statSync(file, { throwIfNoEntry: false });
  if (before === undefined) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  } else if (readFileSync(file, "utf8") !== text) {
    writeFileSync(`${file}.new`, text, { mode: before.mode }); // `npm link` has made main.js executable
    renameSync(`${file}.new`, file);
  }
}
