// The image beside /app and Node: its configuration, a shell, and the scripts and folders that users of other Kafka images rely on.
//
//   node deploy/image-root.mjs FOLDER PACKAGES     PACKAGES: a folder into which `dpkg -x` has unpacked those of DEBIAN_PACKAGES
import { chmodSync, chownSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** As in an OCI image. deploy/Dockerfile says the same. */
export const CONFIG = {
  User: "10001:10001",
  Env: ["PATH=/app:/usr/bin:/bin", "NODE_ENV=production"],
  WorkingDir: "/data",
  ExposedPorts: { "8080/tcp": {}, "9092/tcp": {}, "9093/tcp": {} },
  Entrypoint: ["/etc/kontiki-entrypoint"],
  Cmd: ["/etc/kafka/docker/run"],
};

const SHELLS = ["busybox-static", "bash-static"];
/** Node needs libatomic, which the base image lacks. Its license is in the base image, with that of libstdc++. */
export const DEBIAN_PACKAGES = [...SHELLS, "libatomic1"];

/** Of BusyBox: what start scripts and health checks call. None has the name of a command of kontiki. */
export const APPLETS =
  `[ awk basename cat chmod chown cp cut date dirname echo env false grep head hostname id ip kill ln ls mkdir
  mv netstat printf ps rm route sed seq sleep sort tail tee test timeout touch tr true wc which xargs`.split(/\s+/);

/** Kafka's tools. src/cli/image/main.ts does what start scripts and health checks ask of them, and names the command to use for the rest. */
export const TOOLS =
  `kafka-acls kafka-broker-api-versions kafka-cluster kafka-configs kafka-console-consumer kafka-console-producer
  kafka-consumer-groups kafka-get-offsets kafka-leader-election kafka-metadata-quorum kafka-server-start kafka-storage
  kafka-topics zookeeper-server-start`.split(/\s+/);

/** A named volume gets the owner of the folder that it is mounted on. */
const WRITABLE =
  `data bitnami bitnami/kafka kafka var/lib/kafka var/lib/kafka/data var/lib/zookeeper/data var/lib/zookeeper/log
  tmp/kafka-logs tmp/kraft-combined-logs etc/kafka/secrets etc/confluent/docker`.split(/\s+/);

const script = (...lines) => ["#!/bin/bash", ...lines, ""].join("\n");
const tool = (name) => script(`exec /usr/bin/node /app/dist/cli/image/main.js ${name} "$@"`);

const SCRIPTS = {
  "etc/kontiki-entrypoint": script(
    "# Arguments are a program of the image, or else a command of kontiki.",
    'case "$1" in',
    "  node | -* | '') ;;",
    '  */*) exec "$@" ;;',
    '  *) [ -x "/usr/bin/$1" ] || [ -x "/bin/$1" ] || [ "$1" = kontiki ] && exec "$@" ;;',
    "esac",
    'exec /app/kontiki "$@"',
  ),
  "etc/kafka/docker/run": tool("run"),
  "opt/bitnami/scripts/kafka/run.sh": tool("run"),
  "opt/bitnami/scripts/kafka/entrypoint.sh": script('exec "$@"'),
  "usr/bin/start-kafka.sh": tool("run"),
  "usr/bin/cub": tool("cub"),
  "usr/bin/nc": script(
    "# Health checks use `-z HOST PORT`, which Debian's BusyBox does not have.",
    '[[ " $* " =~ \\ -[a-z]*z[a-z0-9]*\\  ]] || exec /bin/busybox nc "$@"',
    'words=(); while [ $# -gt 0 ]; do case "$1" in -*w) shift ;; -*) ;; *) words+=("$1") ;; esac; shift; done',
    `exec timeout 5 bash -c ': < "/dev/tcp/$0/$1"' "\${words[@]}" 2> /dev/null`,
  ),
  ...Object.fromEntries(
    TOOLS.flatMap((name) =>
      [`usr/bin/${name}`, ...["usr/bin", "opt/kafka/bin", "opt/bitnami/kafka/bin"].map((at) => `${at}/${name}.sh`)].map(
        (path) => [path, tool(name)],
      ),
    ),
  ),
};

/** Testcontainers and many compose files edit these before they run them. */
const EDITED = {
  "etc/confluent/docker/bash-config": script(),
  "etc/confluent/docker/configure": script(),
  "etc/confluent/docker/ensure": script(),
  "etc/confluent/docker/launch": tool("run"),
  "etc/confluent/docker/run": script(
    "/etc/confluent/docker/configure && /etc/confluent/docker/ensure && exec /etc/confluent/docker/launch",
  ),
};

/**
 * @param packages the folder with the unpacked DEBIAN_PACKAGES, for the image's processor
 * @returns {{ path: string, type: "file" | "folder" | "link", mode: number, uid: number, content?: Buffer, target?: string }[]}
 *   sorted by path; the group is 0. Folders above them that are not listed belong to root, with mode 755, but /tmp has 1777.
 */
export function rootEntries(packages) {
  const file = (path, content, mode = 0o755, uid = 0) => ({
    path,
    type: "file",
    mode,
    uid,
    content: Buffer.from(content),
  });
  const link = (path, target) => ({ path, type: "link", mode: 0o777, uid: 0, target });
  const packaged = (path) => readFileSync(join(packages, path));
  const [atomic] = globSync("usr/lib/*/libatomic.so.1", { cwd: packages });
  return [
    file(atomic, packaged(atomic), 0o644),
    file("bin/busybox", packaged("bin/busybox")),
    file("bin/bash", packaged("bin/bash-static")),
    ...SHELLS.map((name) => `usr/share/doc/${name}/copyright`).map((path) => file(path, packaged(path), 0o644)),
    link("bin/sh", "bash"), // BusyBox's shell drops variables with a dash in their name, as for SCRAM-SHA-512
    ...APPLETS.map((name) => link(`usr/bin/${name}`, "/bin/busybox")),
    ...Object.entries(SCRIPTS).map(([path, text]) => file(path, text)),
    ...Object.entries(EDITED).map(([path, text]) => file(path, text, 0o775, 10001)),
    { path: "tmp", type: "folder", mode: 0o1777, uid: 0 },
    ...WRITABLE.map((path) => ({ path, type: "folder", mode: 0o775, uid: 10001 })),
  ].sort((a, b) => (a.path < b.path ? -1 : 1));
}

/** Needs root, for the owners. */
export function writeRoot(folder, packages) {
  for (const { path, type, mode, uid, content, target } of rootEntries(packages)) {
    const to = join(folder, path);
    mkdirSync(type === "folder" ? to : dirname(to), { recursive: true, mode: 0o755 });
    if (type === "link") symlinkSync(target, to);
    else {
      if (type === "file") writeFileSync(to, content);
      chownSync(to, uid, 0);
      chmodSync(to, mode);
    }
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [folder, packages] = process.argv.slice(2);
  if (packages === undefined) {
    console.error("usage: node deploy/image-root.mjs FOLDER PACKAGES");
    process.exit(2);
  }
  writeRoot(folder, packages);
}
