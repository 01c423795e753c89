/** Podman with its own storage, configuration and network namespace. It relies on the mount namespace of run.sh. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { retryUntil } from "../../wait.mjs";

export const REPOSITORY = resolve(import.meta.dirname, "../../..");

const NETWORK = "/run/test-network";
const SOCKET = "/run/podman.sock";
const COMMAND_TIMEOUT_MS = 10 * 60_000;
const RETRY_TIMEOUT_MS = 90_000;

/** Nothing else is inherited, so no variable can select another engine or cluster. */
const env = { PATH: `/run/bin:${process.env.PATH}`, HOME: "/run/home", DOCKER_HOST: `unix://${SOCKET}` };

/** Starts a shell script in the network namespace, where `docker` is this Podman and `kontiki` is the build. */
export function start(script) {
  const child = spawn("nsenter", [`--net=${NETWORK}`, "bash", "-eo", "pipefail", "-c", script], {
    cwd: REPOSITORY,
    env,
  });
  const job = { child, stdout: "", output: "" };
  child.stdout.on("data", (text) => (job.stdout += text));
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (job.output += text));
  const closed = once(child, "close").then(([code, signal]) => code ?? signal);
  job.exited = () => Promise.race([closed, sleep(COMMAND_TIMEOUT_MS, "a timeout")]);
  return job;
}

/** @returns the standard output of a script, which must succeed */
export async function sh(script) {
  const job = start(script);
  job.child.stdin.end();
  const code = await job.exited();
  assert.ok(code === 0, `${script}\nended with ${code}:\n${job.output.slice(-4000)}`);
  return job.stdout.trim();
}

export const eventually = (attempt) =>
  retryUntil(RETRY_TIMEOUT_MS, "an attempt succeeds", async () => (await attempt(), true), 500);

export async function startPodman(work) {
  assert.equal(process.ppid, 1, "start this with run.sh");
  isolate(work);
  configure();
  await sh("ip link set lo up; podman info");
  start(`podman system service --time 0 unix://${SOCKET}`);
  await eventually(() => assert.ok(existsSync(SOCKET), "Podman's service did not start"));
}

/** Gives the namespace outbound connections for the duration of `body`, without changing the host's firewall. */
export async function withUplink(body) {
  const uplink = spawn(
    "slirp4netns",
    ["--configure", "--mtu=65520", "--disable-host-loopback", "--netns-type=path", NETWORK, "tap0"],
    { stdio: "ignore" },
  );
  try {
    await eventually(() => sh("ip route show default | grep tap0"));
    await body();
  } finally {
    uplink.kill();
  }
}

/** Hides the state and the sockets of the host's engines behind empty directories. */
function isolate(work) {
  const resolvers = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"]
    .filter(existsSync)
    .map((path) => [realpathSync(path), readFileSync(path)]);
  for (const path of ["/run", "/dev/shm", "/etc/containers", "/var/lib/containers", "/var/tmp"]) {
    for (const directory of [path, join(work, path)]) mkdirSync(directory, { recursive: true });
    execFileSync("mount", ["--bind", join(work, path), path]);
  }
  for (const [path, content] of resolvers) if (!existsSync(path)) write(path, content);
  write("/run/hosts", `${readFileSync("/etc/hosts", "utf8")}\n127.0.0.1 build-7\n`); // the host's name in docker.md
  execFileSync("mount", ["--bind", "/run/hosts", "/etc/hosts"]);
  for (const directory of [env.HOME, "/run/lock"]) mkdirSync(directory);
  write(NETWORK, "");
  execFileSync("unshare", [`--net=${NETWORK}`, "true"]);
}

function configure() {
  // Podman's default ulimits exceed what a restricted machine may grant, and crun rejects hybrid cgroups.
  write(
    "/etc/containers/containers.conf",
    `[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
log_driver = "k8s-file"
[network]
network_backend = "netavark"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
`,
  );
  write(
    "/etc/containers/storage.conf",
    `[storage]
driver = "overlay"
runroot = "/run/containers/storage"
graphroot = "/var/lib/containers/storage"
`,
  );
  write(
    "/etc/containers/policy.json",
    JSON.stringify({
      default: [{ type: "insecureAcceptAnything" }],
      transports: { docker: { "": [{ type: "reject" }] } },
    }),
  );
  write(
    "/run/bin/docker",
    `#!/bin/bash
case $1 in
  compose) exec docker-compose "\${@:2}" ;;
  build) exec podman build --pull=never "\${@:2}" ;;
  *) exec podman "$@" ;;
esac
`,
  );
  write("/run/bin/kontiki", '#!/bin/bash\nexec node dist/main.js "$@"\n');
}

function write(path, content) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o755 });
}
