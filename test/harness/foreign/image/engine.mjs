/**
 * Runs the image's files as Docker does on Linux. This process is the host, in namespaces of its own (image.sh).
 *
 *   beside ── 198.51.100.0/24 ── host ── bridge, 192.0.2.0/24 ── containers
 *
 * A published port is translated for packets from other machines, and served by a proxy on the host's loopback.
 */
import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import * as net from "node:net";
import { dirname, join } from "node:path";
import { CONFIG, writeRoot } from "../../../../deploy/image-root.mjs";
import { recordOutput } from "../../../node-logs.mjs";
import { until } from "../../../wait.mjs";
import { libraryPath } from "../../library-path.mjs";

export const HOST_ADDRESS = "198.51.100.1";
export const BESIDE = ["nsenter", "--net=/run/netns/beside"];
const GATEWAY = "192.0.2.1";
const REPOSITORY = join(import.meta.dirname, "../../../..");

const shell = (script, ...words) =>
  execFileSync("bash", ["--norc", "-ec", script, "-", ...words], { encoding: "utf8" });

/** @returns the process, with `output` so far, and `ended` with its exit code */
export function launch([program, ...words], options = {}) {
  const child = spawn(program, words, options);
  child.output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (child.output += chunk));
  child.stdin.on("error", () => undefined);
  child.ended = once(child, "close").then(([code]) => code);
  return child;
}

export async function finished(child, input = "") {
  child.stdin.end(input);
  return { code: await child.ended, output: child.output };
}

export class Engine {
  containers = new Set();
  #made = 0;

  constructor(work) {
    this.work = work;
    this.image = join(work, "image");
    if (shell("ip -o link").includes("state UP")) throw new Error("not in a network namespace of its own");
    shell(
      `mount -t tmpfs tmpfs "$1"; mkdir -p /run/netns; mount -t tmpfs tmpfs /run/netns
      ip link set lo up; echo 1 > /proc/sys/net/ipv4/ip_forward
      ip link add docker0 type bridge; ip address add ${GATEWAY}/24 dev docker0; ip link set docker0 up
      ip netns add beside; ip link add lan type veth peer name eth0 netns beside
      ip address add ${HOST_ADDRESS}/24 dev lan; ip link set lan up
      ip -n beside address add 198.51.100.2/24 dev eth0; ip -n beside link set eth0 up; ip -n beside link set lo up
      nft 'add table nat; add map nat ports { type inet_service : ipv4_addr . inet_service; }
        add chain nat in { type nat hook prerouting priority -100; }
        add rule nat in iifname != docker0 fib daddr type local dnat ip to tcp dport map @ports'`,
      work,
    );
    execFileSync(process.execPath, [join(REPOSITORY, "deploy/image.mjs"), join(this.image, "app")]);
    writeRoot(this.image, join(process.env.KONTIKI_FOREIGN_CACHE, "image-packages"));
    // In place of the base image: only the libraries of Node.
    const libraries = shell('ldd "$1"', process.execPath).match(/\/\S+/g);
    const realTime = join(dirname(libraries.find((path) => path.includes("/libc.so"))), "librt.so.1");
    for (const path of [...libraries, realTime])
      fs.cpSync(path, join(this.image, libraryPath(path)), { dereference: true });
    fs.cpSync(process.execPath, join(this.image, "usr/bin/node"));
    for (const folder of ["proc", "dev", "usr/sbin"]) fs.mkdirSync(join(this.image, folder), { recursive: true });
    for (const file of [".dockerenv", "etc/hosts"]) fs.writeFileSync(join(this.image, file), "");
    fs.writeFileSync(join(this.image, "etc/nsswitch.conf"), "hosts: files\n");
  }

  /**
   * @param options hostname, names, env, entrypoint, command, user; ports: [[outer or 0, inner]]; volumes: [[path or name, inner path]]
   */
  create(options = {}) {
    const container = new Container(this, 2 + (this.#made++ % 250), options);
    this.containers.add(container);
    const lines = [...this.containers].map((one) => `${one.address} ${[one.hostname, ...one.names].join(" ")}\n`);
    for (const one of this.containers) one.write("/etc/hosts", ["127.0.0.1 localhost\n", ...lines].join(""));
    return container;
  }

  async run(options) {
    const container = this.create(options);
    await container.start();
    return container;
  }

  removeAll() {
    return Promise.all([...this.containers].map((one) => one.remove()));
  }
}

class Container {
  id = randomBytes(6).toString("hex");
  /** Outer ports by inner ones. */
  ports = new Map();
  #proxies = [];

  constructor(engine, number, options) {
    Object.assign(this, { engine, options, names: options.names ?? [], address: `192.0.2.${number}` });
    this.hostname = options.hostname || this.id;
    this.root = join(engine.work, this.id, "root");
    shell(
      `mkdir -p "$1"/{upper,work,root}; mount -t overlay overlay -o "lowerdir=$2,upperdir=$1/upper,workdir=$1/work" "$1/root"
      for one in null urandom; do touch "$1/root/dev/$one"; mount --bind /dev/$one "$1/root/dev/$one"; done
      ln -s /proc/self/fd "$1/root/dev/fd"
      ip netns add $3; ip link add v$3 type veth peer name eth0 netns $3; ip link set v$3 master docker0 up
      ip -n $3 -batch - <<< "address add $4/24 dev eth0
        link set eth0 up
        link set lo up
        route add default via ${GATEWAY}"`,
      ...[dirname(this.root), engine.image, this.id, this.address],
    );
    for (const [from, to] of options.volumes ?? []) this.#mount(from, join(this.root, to));
  }

  /** A new named volume begins as a copy of the image's folder, with its owner. */
  #mount(from, to) {
    const source = from.startsWith("/") ? from : join(this.engine.work, `volume-${from}`);
    shell(
      `if [ -f "$1" ]; then mkdir -p "$(dirname "$2")"; touch "$2"; else mkdir -p "$2"; fi
      [ -e "$1" ] || cp -a "$2" "$1"; mount --bind "$1" "$2"`,
      ...[source, to],
    );
  }

  write(path, content) {
    fs.writeFileSync(join(this.root, path), content);
  }

  get #environment() {
    return { ...Object.fromEntries(CONFIG.Env.map((one) => one.split("="))), ...this.options.env };
  }

  get #user() {
    const [user, group = user] = (this.options.user || CONFIG.User).replace("root", "0").split(":");
    return [`--setuid=${user}`, `--setgid=${group}`];
  }

  /** What runs a program of this machine in the container's network. */
  get network() {
    return ["nsenter", `--net=/run/netns/${this.id}`];
  }

  async start() {
    const { entrypoint, command, ports = [] } = this.options;
    const words = [...(entrypoint ?? CONFIG.Entrypoint), ...(command ?? (entrypoint ? [] : CONFIG.Cmd))];
    if (this.ports.size === 0) for (const [outer, inner] of ports) await this.#publish(outer, inner);
    const named = ["unshare", "--uts", "bash", "--norc", "-c", 'hostname "$0"; exec "$@"', this.hostname];
    const confined = ["unshare", "--pid", "--fork", "--mount-proc", `--root=${this.root}`, `--wd=${CONFIG.WorkingDir}`];
    this.process = launch([...this.network, ...named, ...confined, ...this.#user, ...words], {
      env: this.#environment,
    });
    recordOutput("container", this.process);
    await until(60_000, "its first process", () => !this.isRunning || this.#isConfined());
  }

  #isConfined() {
    try {
      return fs.readlinkSync(`/proc/${this.#pid}/root`) === this.root;
    } catch {
      return false;
    }
  }

  get #pid() {
    const { pid } = this.process;
    return Number(fs.readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8")) || null;
  }

  get isRunning() {
    return this.process?.exitCode === null && this.process.signalCode === null;
  }

  async #publish(outer, inner) {
    const proxy = net.createServer((client) => {
      const server = net.connect(inner, this.address);
      client.on("error", () => server.destroy()).pipe(server);
      server.on("error", () => client.destroy()).pipe(client);
    });
    await once(proxy.listen(outer), "listening");
    const { port } = proxy.address();
    this.#proxies.push(proxy);
    this.ports.set(inner, port);
    shell(`nft 'add element nat ports { ${port} : ${this.address} . ${inner} }'`);
  }

  exec(words) {
    const inside = ["nsenter", `--target=${this.#pid}`, "--net", "--uts", "--pid", "--mount", "--root", "--wd"];
    return launch([...inside, ...this.#user, ...words], { env: this.#environment });
  }

  async logged(text) {
    await until(60_000, `"${text}" in the log`, () => this.process.output.includes(text) || !this.isRunning);
    if (!this.isRunning) throw new Error(`it ended: ${this.process.output.slice(-600)}`);
  }

  /** @returns the exit code */
  stop(signal = "SIGTERM") {
    const pid = this.isRunning ? this.#pid : null;
    if (pid !== null) process.kill(pid, signal);
    return this.process?.ended;
  }

  async remove() {
    if (!this.engine.containers.delete(this)) return;
    await this.stop("SIGKILL");
    for (const proxy of this.#proxies) proxy.close();
    for (const port of this.ports.values()) shell(`nft 'delete element nat ports { ${port} }'`);
    shell(
      'ip link delete v$2; ip netns delete $2; umount --lazy "$1/root"; rm -r "$1/upper"',
      dirname(this.root),
      this.id,
    );
  }
}
