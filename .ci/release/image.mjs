/** The image for one processor: the steps of deploy/Dockerfile, without a container engine. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { CONFIG, DEBIAN_PACKAGES, rootEntries } from "../../deploy/image-root.mjs";
import { gzip, readFiles, tar, untar } from "./archive.mjs";
import { BASE_ENV, baseEntries, statusOf } from "./base.mjs";
import { file, sha256, under, withParents } from "./entries.mjs";
import { PROCESSORS } from "./pins.mjs";
import { NPM_CI, run, say } from "./run.mjs";
import { debianComponent, nodeComponent, npmComponent, sbom } from "./sbom.mjs";
import { shippedPackages } from "./select.mjs";

/** @param pinned what `fetchPinned` returns. The source has its build, and loses its development packages. */
export async function makeImage({ release, arch, pinned, source, work }) {
  const debs = await Promise.all(pinned.debian.map(readDeb));
  const isShell = ({ name }) => DEBIAN_PACKAGES.includes(name);
  const parts = {
    "Debian's C library and certificates": base(debs.filter((one) => !isShell(one))),
    "Node.js": await node(pinned.node),
    "shell, start scripts and data folders": root(debs.filter(isShell), join(work, `shell-${arch}`)),
    "/app": app(source, arch, join(work, `app-${arch}`)),
  };
  const layers = [];
  for (const [comment, { entries }] of Object.entries(parts)) {
    say(`${arch}: packing ${comment}`);
    const plain = await tar(withParents(entries));
    layers.push({ comment, diffId: sha256(plain), gzipped: gzip(plain) });
  }
  const components = Object.values(parts).flatMap((part) => part.components);
  const config = { ...CONFIG, Env: [...BASE_ENV, ...CONFIG.Env] };
  return { arch, config, layers, sbom: sbom(release, arch, components) };
}

async function readDeb(pin) {
  const control = run("dpkg-deb", ["--field", pin.path]).toString();
  return { ...pin, control, entries: await untar(run("dpkg-deb", ["--fsys-tarfile", pin.path])) };
}

const base = (debs) => ({ entries: baseEntries(debs), components: debs.map(debianComponent) });

async function node(pin) {
  const entries = await untar(gunzipSync(readFileSync(pin.path)));
  const content = (path) => entries.find((entry) => entry.path === `package/${path}`).content;
  return {
    entries: [
      file("usr/bin/node", content("bin/node"), 0o755),
      file("usr/share/doc/node/copyright", content("LICENSE")),
    ],
    components: [nodeComponent(pin, content("bin/node"))],
  };
}

function root(debs, folder) {
  for (const { path } of debs) run("dpkg-deb", ["--extract", path, folder]);
  return { entries: [...rootEntries(folder), ...debs.map(statusOf)], components: debs.map(debianComponent) };
}

function app(source, arch, folder) {
  say(`${arch}: installing the packages`);
  const cpu = PROCESSORS[arch];
  run("npm", [...NPM_CI, "--omit=dev", "--os=linux", "--libc=glibc", `--cpu=${cpu}`], { cwd: source });
  run(process.execPath, ["deploy/image.mjs", folder], { cwd: source });
  const files = readFiles(folder, 0o755);
  const lock = JSON.parse(readFileSync(join(source, "package-lock.json"), "utf8"));
  const built = ["", "node_modules/preact"].map((path) => [path, lock.packages[path]]); // Preact is inside dist/page/page.js
  const shipped = [...built, ...shippedPackages(lock, cpu, new Set(files.map(({ path }) => path)))];
  return { entries: under("app", files), components: shipped.map(([path, one]) => npmComponent(path, one)) };
}
