// What `.ci/run` may skip. Anything else that is skipped fails the run, also a test whose tool could not be installed.
//
//   in     a step of .ci/run, or the end of a test file's path
//   name   matches a test's full name, or the line in which a step says that it skips
//   most   so many tests or checks at most
//   when   the entry holds on this machine; always, if left out
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");
const output = (line) => spawnSync("sh", ["-c", line], { cwd: root, encoding: "utf8" }).stdout?.trim() ?? "";
const lacks = (program) => output(`command -v ${program}`) === "";
const isRoot = process.getuid?.() === 0;
const [isLinux, isMac, isWindows] = ["linux", "darwin", "win32"].map((name) => process.platform === name);
const lacksHistory = output("git rev-parse --is-shallow-repository") !== "false";
const lacksIpv6 = !Object.values(networkInterfaces()).some((all) => all.some(({ address }) => address === "::1"));

// prettier-ignore
const BY_DESIGN = [
  { in: "access-table.cluster.test.ts", name: /rejects a client that is unauthenticated/, most: 3, why: "these APIs are the login" },
  { in: "access-table.cluster.test.ts", name: /needs its permissions, and no others/, most: 6, why: "these APIs need no right" },
  { in: "conformance-real.e2e.test.ts", name: /three servers.* after a sync/, most: 1, why: "Apache ZooKeeper does not promise it" },
  { in: "e2e/clients.e2e.test.ts", name: /zookeeper.* a consumer restarted after kill -9/, most: 1, why: "it runs with Raft alone" },
  { in: "e2e/transactions.e2e.test.ts", name: /zookeeper.* a copy job copies each record exactly once/, most: 1, why: "it runs with Raft alone" },
  { in: "e2e/full-disk.e2e.test.ts", name: /^with KONTIKI_DISKS=all /, most: 9, why: "they take minutes, and run with KONTIKI_DISKS=all" },
  { in: "real-zookeeper.e2e.test.ts", name: /^on request: /, most: 2, why: "they take a minute, and run with TEST_KONTIKI_ZOOKEEPER=all" },
  { in: "zookeeper/kontiki.e2e.test.ts", name: /^on request: /, most: 1, why: "it takes half a minute, and runs with TEST_KONTIKI_ZOOKEEPER=all" },
];

// prettier-ignore
const BY_MACHINE = [
  { in: "config-providers.test.ts", name: /a file that this user may not read/, most: 1, when: isRoot, why: "root may read every file" },
  { in: "completion.e2e.test.ts", name: /^zsh completes/, most: 1, when: lacks("zsh"), why: "there is no zsh" },
  { in: "completion.e2e.test.ts", name: /^fish completes/, most: 1, when: lacks("fish"), why: "there is no fish" },
  { in: "shared-directory-lock.e2e.test.ts", name: /^a second machine/, most: 1, when: !isRoot || lacks("bindfs") || !existsSync("/dev/fuse"), why: "it needs root, bindfs and FUSE" },
  { in: "shared-directory-lock.e2e.test.ts", name: /^root leaves/, most: 1, when: !isRoot, why: "only root may change a file's owner" },
  { in: "host/listening.test.ts", name: /localhost binds both of its addresses/, most: 1, when: lacksIpv6, why: "there is no IPv6" },
  { in: "installed.e2e.test.ts", name: /the repository/, most: 1, when: !existsSync(join(root, ".git")), why: "this folder is no repository" },
  { in: "released-upgrades", name: /this clone does not hold that commit/, most: 9, when: lacksHistory, why: "the clone is shallow" },
  { in: "chart", name: /this clone does not hold their commits/, most: 1, when: lacksHistory, why: "the clone is shallow" },
];

/** Only the quick tests run on macOS and Windows. */
// prettier-ignore
const BY_SYSTEM = [
  { in: "image-settings.test.ts", name: /in an inaccessible directory/, most: 1, when: !isLinux, why: "the image runs on Linux" },
  { in: "lab/probe.test.ts", name: /identified by both of its ports/, most: 1, when: !isLinux, why: "it reads /proc" },
  { in: "cpu-usage.e2e.test.ts", name: /^a reading has/, most: 1, when: !isLinux, why: "it reads /proc" },
  { in: "host/accepted-sockets.test.ts", name: /^on Linux /, most: 8, when: !isLinux, why: "it uses Linux's system calls" },
  { in: "host/last-known-address.test.ts", name: /^(a node|a stream|streams) /, most: 5, when: isMac, why: "loopback has only one IPv4 address" },
  { in: "host/network.test.ts", name: /the last descriptors|give way to a client/, most: 2, when: isWindows, why: "sockets do not use file descriptors" },
  { in: "host/other-systems.test.ts", name: /earlier build's lock socket/, most: 1, when: isWindows, why: "Node has no socket files" },
  { in: "host/unacknowledged.test.ts", name: /a single large write/, most: 2, when: isWindows, why: "a write reports no progress" },
  { in: "config-providers.test.ts", name: /a file that this user may not read/, most: 1, when: isWindows, why: "chmod cannot deny reading" },
  { in: "detect-kafka-data.test.ts", name: /on a real volume/, most: 1, when: isWindows, why: "volumes are Unix mount points" },
  { in: "config-providers.test.ts", name: /a mounted Secret/, most: 1, when: isWindows, why: "symbolic links need a privilege" },
  { in: "cluster-file/parse-all-documents.test.ts", name: /a mounted ConfigMap/, most: 1, when: isWindows, why: "symbolic links need a privilege" },
];

/** These need root, and a kernel that lets it mount file systems and make namespaces. */
// prettier-ignore
const PRIVILEGED = [
  { in: "real-full-disk.e2e.test.ts", name: /./, most: 4, needs: "mounts" },
  { in: "store/directory-store.e2e.test.ts", name: /a full disk is reported as the cause/, most: 1, needs: "mounts" },
  { in: "e2e/full-disk.e2e.test.ts", name: /^a full disk blocks only writes/, most: 1, needs: "mounts" },
  { in: "start-and-stop.e2e.test.ts", name: /a node that runs as PID 1/, most: 3, needs: "namespaces" },
  { in: "ipv6.e2e.test.ts", name: /./, most: 4, needs: "namespaces" },
  { in: "network-policy.e2e.test.ts", name: /./, most: 2, needs: "namespaces" },
  { in: "silent-names.e2e.test.ts", name: /./, most: 2, needs: "namespaces" },
  { in: "foreign-clients", name: /image: it needs root, and namespaces/, most: 1, needs: "namespaces" },
  { in: "foreign-clients", name: /kafka-go: it needs network namespaces/, most: 1, needs: "namespaces" },
].map((entry) => ({ ...entry, why: `this machine does not allow the ${entry.needs} that they need` }));

export const SKIPS = [...BY_DESIGN, ...BY_MACHINE, ...BY_SYSTEM, ...PRIVILEGED].filter(({ when = true }) => when);
