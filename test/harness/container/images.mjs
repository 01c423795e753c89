/** Makes images without a registry, and loads them into Podman. */
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { fetchPinned, PROCESSORS, readPins } from "../../../.ci/release/pins.mjs";
import { NPM_CI, run } from "../../../.ci/release/run.mjs";
import { REPOSITORY, sh } from "./podman.mjs";

const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "kontiki-container");
const CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt";
const NPM_VERSION = "11.21.3";
const arch = Object.keys(PROCESSORS).find((name) => PROCESSORS[name] === process.arch);

/** Loads the image of `npm run release` as `kontiki`, but for this architecture only, and from the current build. */
export async function loadReleaseImage(work) {
  const source = join(work, "source"); // a copy, because the release removes the development packages
  for (const path of [".ci", "deploy", "dist", "LICENSE", "package.json", "package-lock.json"])
    cpSync(join(REPOSITORY, path), join(source, path), { recursive: true });
  run("npm", NPM_CI, { cwd: join(source, ".ci/release") });
  const [{ makeImage }, { dockerArchive }, { tar }] = await Promise.all(
    ["image", "oci", "archive"].map((name) => import(join(source, `.ci/release/${name}.mjs`))),
  );
  const commit = { id: "work-tree", time: new Date().toISOString() };
  const release = { ...JSON.parse(readFileSync(join(source, "package.json"), "utf8")), commit };
  const image = await makeImage({ release, arch, pinned: fetchPinned(readPins()[arch], arch, work), source, work });
  writeFileSync(join(work, "image.tar"), await tar(dockerArchive(release, image)));
  await sh(`docker load -i '${work}/image.tar'; docker tag kontiki:${release.version} kontiki`);
}

/** Loads substitutes for the Dockerfile's base images under their names, so that it is built unchanged. */
export async function loadBaseImages(work) {
  const { node } = fetchPinned({ ...readPins()[arch], debian: [] }, arch, work);
  run("npm", ["pack", "--prefer-offline", `npm@${NPM_VERSION}`], { cwd: work });
  const builder = debian("bookworm", "--variant=apt", "--include=libatomic1");
  const runtime = debian("trixie", "--variant=extract", "--include=base-files,libc6,libstdc++6");
  await sh(`
    cd '${work}'; mkdir builder; cd builder
    tar -xf '${builder}'
    tar -xzf '${node.path}' -C usr/local --strip-components=1 package/bin/node
    tar -xzf ../npm-${NPM_VERSION}.tgz -C usr/local/lib
    ln -s ../lib/package/bin/npm-cli.js usr/local/bin/npm
    install -D ${CERTIFICATES} .${CERTIFICATES}
    tar -c . | podman import --change 'ENV NODE_EXTRA_CA_CERTS=${CERTIFICATES}' - builder
    podman tag builder docker.io/library/node:{${node.version},${parseInt(node.version)}}-bookworm-slim
    podman import '${runtime}' gcr.io/distroless/cc-debian13:latest`);
}

/** @returns the path of a cached tar archive with a root file system */
function debian(suite, ...options) {
  const path = join(CACHE, `${suite}-${arch}${options.join("")}.tar`);
  if (existsSync(path)) return path;
  mkdirSync(CACHE, { recursive: true });
  run("mmdebstrap", [...options, "--format=tar", suite, `${path}.new`], {
    env: { ...process.env, TMPDIR: "/var/tmp" },
    stdio: ["ignore", "pipe", "pipe"],
  });
  renameSync(`${path}.new`, path);
  return path;
}
