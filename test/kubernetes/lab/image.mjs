/**
 * Builds a container image with one layer from files of this machine, in the format of `docker save`.
 * Run as `node image.mjs DIRECTORY`, this file writes the images that every node of the lab needs.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { programPath } from "../programs.mjs";
import { libraryPath } from "../../harness/library-path.mjs";

const ETC = {
  passwd: "root:x:0:0::/root:/\napp:x:10001:10001::/tmp:/\n",
  group: "root:x:0:\napp:x:10001:\n",
  "nsswitch.conf": "hosts: files dns\n",
};

function librariesOf(program) {
  const linked = spawnSync("ldd", [program], { encoding: "utf8" }).stdout.match(/\/\S+(?= \(0x)/g) ?? [];
  const libc = linked.find((path) => path.endsWith("/libc.so.6"));
  if (libc === undefined) return linked;
  // Before version 2.34, glibc loads its resolver at run time.
  const resolver = ["libnss_dns.so.2", "libnss_files.so.2", "libresolv.so.2"].map((name) => join(dirname(libc), name));
  return [...linked, ...resolver.filter(existsSync)];
}

/** `files` and `programs` map paths in the image to paths on this machine. Programs get their shared libraries. */
export function buildImage(archive, { name, entrypoint, files = {}, programs = {}, env = [], user = "0:0" }) {
  const work = mkdtempSync(`${archive}-`);
  const root = join(work, "root");
  const copy = (to, from) => cpSync(realpathSync(from), join(root, to), { recursive: true, verbatimSymlinks: true });
  try {
    for (const directory of ["etc", "tmp", "data"]) mkdirSync(join(root, directory), { recursive: true });
    for (const directory of ["tmp", "data"]) chmodSync(join(root, directory), 0o1777);
    for (const [file, text] of Object.entries(ETC)) writeFileSync(join(root, "etc", file), text);
    for (const [to, from] of Object.entries({ ...files, ...programs })) copy(to, from);
    for (const library of Object.values(programs).flatMap(librariesOf)) copy(libraryPath(library), library);

    const layer = join(work, "layer.tar");
    const normalized = ["--sort=name", "--mtime=@0", "--owner=0", "--group=0", "--mode=a+rX"];
    execFileSync("tar", ["-cf", layer, ...normalized, "-C", root, "."]);
    const digest = createHash("sha256").update(readFileSync(layer)).digest("hex");
    const config = {
      architecture: process.arch.replace("x64", "amd64"),
      os: "linux",
      config: { Entrypoint: entrypoint, Env: ["PATH=/app:/usr/bin:/bin", ...env], User: user, WorkingDir: "/" },
      rootfs: { type: "layers", diff_ids: [`sha256:${digest}`] },
    };
    const manifest = [{ Config: "config.json", RepoTags: [name], Layers: ["layer.tar"] }];
    writeFileSync(join(work, "config.json"), JSON.stringify(config));
    writeFileSync(join(work, "manifest.json"), JSON.stringify(manifest));
    execFileSync("tar", ["-cf", archive, "-C", work, "layer.tar", "config.json", "manifest.json"]);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

if (process.argv[1] === import.meta.filename) {
  // A pod's sandbox only keeps its namespaces alive. No pod shares a PID namespace, so it has no orphans to reap.
  const pause = { programs: { "/sleep": "/bin/sleep" }, entrypoint: ["/sleep", "infinity"] };
  const coredns = { programs: { "/coredns": programPath("coredns") }, entrypoint: ["/coredns"] };
  for (const [name, image] of Object.entries({ pause, coredns }))
    buildImage(join(process.argv[2], `${name}.tar`), { name: `localhost/${name}:1`, ...image });
}
