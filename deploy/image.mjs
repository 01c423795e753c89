// Collects the files that a container needs: the build, and the runtime files of each package. deploy/Dockerfile copies the folder to /app.
//
//   node deploy/image.mjs FOLDER     after `npm ci` and `npm run build`; an existing folder is replaced
import { cpSync, existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join, resolve } from "node:path";

const repository = resolve(import.meta.dirname, "..");
const [given] = process.argv.slice(2);
if (given === undefined) {
  console.error("usage: node deploy/image.mjs FOLDER");
  process.exit(2);
}
const out = resolve(given);
if (existsSync(out) && readdirSync(out).length > 0 && !existsSync(join(out, "kontiki"))) {
  console.error(`${out} is something else: name a new folder`);
  process.exit(2);
}
if (!existsSync(join(repository, "dist/main.js"))) {
  console.error("there is no build: npm run build");
  process.exit(1);
}

/** Left out: documentation, types, source maps and build files. Licences are kept. */
const FILES =
  /\.(d\.[cm]?ts|[cm]?ts|map|md|markdown|flow|proto|tsbuildinfo|html|ya?ml)$|^(\.[^/]+|tsconfig.*\.json|package-lock\.json|Makefile|binding\.gyp)$/i;
const FOLDERS = /^(tests?|__tests__|benchmarks?|bench|docs?|examples?|\.github|coverage)$/;
/** Left out of single packages: builds for browsers, and separate programs. */
const UNUSED = new Set([
  "kontiki/dist/testing.js",
  "kontiki/dist/testing-bundle",
  "protobufjs/dist",
  "protobufjs/cli",
  "protobufjs/ext/debug",
  "msgpackr/dist/test.js",
  "msgpackr/dist/index.js",
  "msgpackr/dist/index.min.js",
  "@bokuweb/zstd-wasm/dist/web",
  "@bokuweb/zstd-wasm/dist/esm",
  "yaml/browser",
]);
/** Code with the name of documentation. */
const USED = new Set(["yaml/dist/doc", "kontiki/dist/page/index.html"]);

const isNeeded = (path, root, name) => {
  if (path === root) return true;
  const inner = `${name}/${path.slice(root.length + 1)}`;
  if (UNUSED.has(inner) || USED.has(inner)) return USED.has(inner);
  return !(lstatSync(path).isDirectory() ? FOLDERS : FILES).test(basename(path));
};

/** Forwarding files (.ci/compat) only serve programs that import the package, so the image omits them. */
function onlyForwards(path) {
  if (lstatSync(path).isDirectory()) return readdirSync(path).every((name) => onlyForwards(join(path, name)));
  return path.endsWith(".d.ts") || /^module\.exports = require\("[^"]+"\);\n$/.test(readFileSync(path, "utf8"));
}

rmSync(out, { recursive: true, force: true });
mkdirSync(out, { recursive: true });
const { packages } = JSON.parse(readFileSync(join(repository, "package-lock.json"), "utf8"));
const processors = new Set(); // of compiled packages: npm can install those for other machines
for (const [path, { dev, cpu = [] }] of Object.entries(packages)) {
  const from = join(repository, path);
  if (path === "" || dev === true || !existsSync(from) || path.startsWith("node_modules/@types/")) continue; // packages for other machines are not installed
  for (const one of cpu) processors.add(one);
  const name = path.slice(path.lastIndexOf("node_modules/") + "node_modules/".length);
  const isOwn = (one) => one === from || basename(one) !== "node_modules"; // nested packages are listed separately
  mkdirSync(dirname(join(out, path)), { recursive: true });
  cpSync(from, join(out, path), { recursive: true, filter: (one) => isOwn(one) && isNeeded(one, from, name) });
}
const dist = join(repository, "dist");
const isOwnNeeded = (path) => isNeeded(path, dist, "kontiki/dist") && !onlyForwards(path);
cpSync(dist, join(out, "dist"), { recursive: true, filter: isOwnNeeded });
for (const file of ["package.json", "LICENSE"]) cpSync(join(repository, file), join(out, file));
// With the full path of node: a pod may set another PATH.
writeFileSync(join(out, "kontiki"), '#!/usr/bin/node\nrequire("./dist/main.js");\n', { mode: 0o755 });

// Loads every package, so that a missing file is found here and not in the container. Packages compiled for another processor cannot be loaded, so their files are only checked.
const { dependencies, optionalDependencies } = JSON.parse(readFileSync(join(out, "package.json"), "utf8"));
const load = createRequire(join(out, "kontiki"));
const isHere = processors.size === 0 || processors.has(process.arch);
const isLaid = (name) => existsSync(join(out, "node_modules", name));
for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
  const builds = Object.keys(packages[`node_modules/${name}`].optionalDependencies ?? {});
  if (!isHere && name in optionalDependencies) {
    if (!isLaid(name) || !builds.some(isLaid)) console.log(`${name} is not there for ${[...processors].join(", ")}`);
  } else if (name in dependencies || isLaid(name)) load(name);
}

const sizeOf = (path) =>
  lstatSync(path).isDirectory()
    ? readdirSync(path).reduce((sum, one) => sum + sizeOf(join(path, one)), 0)
    : lstatSync(path).size;
const mb = (path) => (sizeOf(resolve(out, path)) / 1e6).toFixed(1);
const own = `${mb(".")} MB (build ${mb("dist")}, packages ${mb("node_modules")})`;
if (!isHere) console.log(`for ${[...processors].join(", ")}, not loaded on this machine (${process.arch})`);
console.log(`${given}: ${own}, beside ${mb(process.execPath)} MB of Node`); // which deploy/Dockerfile copies too
