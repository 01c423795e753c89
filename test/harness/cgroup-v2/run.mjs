/**
 * Runs a node under a real cgroup v2 memory limit, which also counts socket buffers, whatever the host's cgroups are.
 * It boots Debian's kernel in QEMU's software emulation, without a network device. From outside the cgroup, 200
 * producers keep five requests of 1 MB in flight each. In a second phase, 100 consumers also read a backlog slowly
 * over TLS.
 *
 *   node test/harness/cgroup-v2/run.mjs [CHECKOUT] [OPTIONS]     CHECKOUT: another built clone to test
 *
 *   --memory 512        memory.max in MiB
 *   --seconds 30        the minimum duration of each phase
 *   --max-seconds 300   how long a phase waits until every client has been served
 *   --kernel FILE       a kernel with built-in NVMe and ext4, instead of a download of linux-image-cloud-amd64
 *
 * Needs `npm run build`, Debian on x64, 4 GiB of memory, and the packages qemu-system-x86, busybox-static, e2fsprogs and
 * openssl. Exits with 0 if the node survived and served every client, with 1 if not, and with 2 without a result.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { fail, parseArgs } from "../../bench/arguments.mjs";
import { libraryPath } from "../library-path.mjs";

const REPOSITORY = join(import.meta.dirname, "../../..");
const MIB = 2 ** 20;
const START_TIMEOUT_SECONDS = 600;

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    memory: { type: "string", default: "512" },
    seconds: { type: "string", default: "30" },
    "max-seconds": { type: "string", default: "300" },
    kernel: { type: "string" },
  },
});
const [limitMib, minSeconds, maxSeconds] = ["memory", "seconds", "max-seconds"].map((name) =>
  /^[1-9]\d*$/.test(options[name]) ? Number(options[name]) : fail(`--${name} takes a positive integer`),
);
const checkout = resolve(positionals[0] ?? REPOSITORY);
for (const one of [checkout, REPOSITORY])
  if (!existsSync(join(one, "dist/main.js"))) fail(`${one} has no build: run npm run build there`);

const work = mkdtempSync(join(tmpdir(), "kontiki-cgroup-v2-"));
let qemu;
process.on("exit", () => {
  qemu?.kill("SIGKILL");
  rmSync(work, { recursive: true, force: true });
});
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => fail(`interrupted by ${signal}`));

const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
const run = (program, args, cwd = work) => execFileSync(program, args, { cwd, env, encoding: "utf8", stdio: "pipe" });

/** The cloud kernel needs no modules, and therefore no initial RAM disk. */
function downloadKernel() {
  const [name] = /linux-image-\d\S+/.exec(run("apt-cache", ["depends", "linux-image-cloud-amd64"])) ?? [];
  if (name === undefined) throw new Error("APT does not know linux-image-cloud-amd64: run apt-get update");
  run("apt-get", ["download", name]);
  run("sh", ["-c", "dpkg-deb --fsys-tarfile linux-image-*.deb | tar -x ./boot"]);
  const file = readdirSync(join(work, "boot")).find((one) => one.startsWith("vmlinuz"));
  return join(work, "boot", file);
}

function makeDisk() {
  const root = join(work, "root");
  const copy = (from, to = from) => cpSync(from, join(root, to), { recursive: true, dereference: true });
  for (const directory of ["proc", "sys", "dev", "tmp"]) mkdirSync(join(root, directory), { recursive: true });
  copy("/bin/busybox");
  copy(join(import.meta.dirname, "init"), "init");
  const node = process.execPath;
  for (const library of run("ldd", [node]).match(/\/\S+/g)) copy(library, libraryPath(library));
  // The load has its own copies, because the page cache of a file is charged to the cgroup that reads it first.
  copy(node, "usr/bin/node");
  run(process.execPath, [join(checkout, "deploy/image.mjs"), join(root, "app")]);
  run(process.execPath, [join(REPOSITORY, "deploy/image.mjs"), join(root, "load")]);
  copy(node, "load/node");
  for (const path of [
    "bench",
    "harness/cgroup-v2",
    "launch.mjs",
    "no-profile.mjs",
    "node-files.mjs",
    "node-logs.mjs",
    "wait.mjs",
  ])
    copy(join(REPOSITORY, "test", path), join("load/test", path));

  const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out ca.pem";
  run("openssl", [...request.split(" "), "-subj", "/CN=node", "-addext", "subjectAltName=IP:127.0.0.1"], root);
  const pems = ["key.pem", "ca.pem"].map((name) => readFileSync(join(root, name), "utf8"));
  writeFileSync(join(root, "node.pem"), pems.join(""));
  writeFileSync(join(root, "options.json"), JSON.stringify({ limitMib, minSeconds, maxSeconds }));
  run("mke2fs", ["-q", "-t", "ext4", "-d", root, "disk", "32G"]);
}

/** Returns what guest.mjs reports, and prints the guest's other output. */
async function boot(kernel) {
  // QEMU emulates the instructions of newer processors for copying, CRC and AES more slowly than ordinary code.
  const machine = "-accel tcg -cpu Penryn -smp 2 -m 4096 -nodefaults -nic none -display none -serial stdio -no-reboot";
  const disk = "-drive file=disk,format=raw,if=none,id=disk,cache=unsafe -device nvme,drive=disk,serial=disk";
  const parameters = "root=/dev/nvme0n1 rootwait rw init=/init console=ttyS0 quiet panic=-1 mitigations=off";
  const args = [...`${machine} ${disk}`.split(" "), "-kernel", kernel, "-append", parameters];
  const timeout = (START_TIMEOUT_SECONDS + 2 * Math.max(minSeconds, maxSeconds)) * 1000;
  qemu = spawn("qemu-system-x86_64", args, { cwd: work, stdio: ["ignore", "pipe", "inherit"], timeout });
  let result;
  createInterface({ input: qemu.stdout }).on("line", (line) => {
    if (line.startsWith("RESULT ")) result = JSON.parse(line.slice("RESULT ".length));
    else console.error(line);
  });
  await once(qemu, "close");
  if (result === undefined) throw new Error("the guest ended or timed out without a result");
  return result;
}

function problemsOf({ memoryMax, swapMax, peaks, oomKills, ending, loads, error }) {
  const unserved = Object.entries(loads).filter(([, load]) => load.servedClients < load.clients);
  return [
    error,
    (memoryMax !== limitMib * MIB || swapMax !== 0) && "the cgroup does not have the requested limits",
    peaks.sock === 0 && "the kernel did not charge socket buffers to the cgroup",
    oomKills > 0 && "the node ran out of memory",
    ending !== null && `the node ended with ${ending}`,
    ...unserved.map(([kind, load]) => `${load.clients - load.servedClients} ${kind} were never served`),
  ].filter(Boolean);
}

function print({ kernel, memoryMax, memoryPeak, peaks, oomKills, loads, warnings }) {
  const mib = (bytes) => `${Math.round(bytes / MIB)} MiB`;
  const loadText = ({ servedClients, clients, completed, bytes, errors, lastError }) =>
    `${servedClients} of ${clients} served, ${completed} requests, ${mib(bytes)}, ${errors} errors` +
    (errors > 0 ? ` (last: ${lastError})` : "");
  const rows = [
    ["kernel", kernel],
    ["memory.max", mib(memoryMax)],
    ["memory.peak", `${mib(memoryPeak)}, including the page cache`],
    ["memory.stat sock", `at most ${mib(peaks.sock)}`],
    ["memory.stat anon", `at most ${mib(peaks.anon)}`],
    ["memory.events oom_kill", oomKills],
    ...Object.entries(loads).map(([kind, load]) => [kind, loadText(load)]),
  ];
  if (warnings.length > 0) console.error(`The node's last warnings:\n${warnings.join("\n")}\n`);
  for (const [name, value] of rows) console.log(`${name.padEnd(24)}${value}`);
}

try {
  run("qemu-system-x86_64", ["--version"]);
  const kernel = options.kernel === undefined ? downloadKernel() : resolve(options.kernel);
  makeDisk();
  const result = await boot(kernel);
  print(result);
  const problems = problemsOf(result);
  console.log(problems.length === 0 ? "verified" : `FAILED: ${problems.join("; ")}`);
  process.exitCode = problems.length === 0 ? 0 : 1;
} catch (error) {
  fail(`not verified: ${error.message}\n--help lists the programs that this check needs`);
}
