/**
 * Lightweight machines for tests that need their own network: one network namespace each, joined by a bridge. They live
 * in network, mount and PID namespaces that the kernel removes when the test process exits, and are invisible to the
 * rest of the host. Requires root.
 *
 *     tests ── bridge fd91::ff ──┬── a, fd91::1
 *                                ├── b, fd91::2 …
 */
import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { within } from "../harness/chaos/commands.js";

const SPACES = ["--net", "--mount", "--propagation", "private", "--pid", "--fork", "--kill-child", "--mount-proc"];

/** Returns why this host cannot create the machines, or null if it can. */
export function lacksMachines(): string | null {
  if (process.getuid?.() !== 0) return "network namespaces take root";
  const { status, stderr, error } = spawnSync("unshare", [...SPACES, "ip", "link", "add", "try", "type", "bridge"], {
    encoding: "utf8",
  });
  return status === 0 ? null : `there are no network namespaces here: ${error?.message ?? stderr.trim()}`;
}

/**
 * Returns the pid of the first process in the namespaces, but only once it has executed `cat`. Before that, its mounts
 * may still be shared with the host, so a mount inside would also appear outside.
 */
function firstInside({ pid }: ChildProcess): string | null {
  const child = /^\d+/.exec(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"))?.[0];
  return child !== undefined && readFileSync(`/proc/${child}/comm`, "utf8") === "cat\n" ? child : null;
}

export interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export class Machines {
  readonly folder = mkdtempSync(join(tmpdir(), "kontiki-machines-"));
  readonly #addresses = new Map<string, string>();
  readonly #inside: readonly string[];

  private constructor(
    readonly keeper: ChildProcess,
    pid: string,
  ) {
    this.#inside = ["nsenter", "--target", pid, "--net", "--mount", "--pid"];
  }

  /** @param names the host names of the machines, which are the only names that they can resolve */
  static async start(names: readonly string[]): Promise<Machines> {
    // `cat` exits when this process closes its standard input.
    const keeper = spawn("unshare", [...SPACES, "cat"], { stdio: ["pipe", "ignore", "inherit"] });
    const first = await within(10_000, () => firstInside(keeper), 10);
    if (first === null) throw new Error("the namespaces have no first process");
    const machines = new Machines(keeper, first);
    const ip = (text: string) => machines.must("ip", ...text.split(" "));
    await machines.must("mkdir", "-p", "/run/netns");
    // A private tmpfs keeps the namespace names local to this test.
    await machines.must("mount", "-t", "tmpfs", "tmpfs", "/run/netns");
    await ip("link set lo up");
    await ip("link add hub type bridge");
    await ip("addr add fd91::ff/64 dev hub nodad");
    await ip("link set hub up");
    for (const [i, name] of names.entries()) {
      machines.#addresses.set(name, `fd91::${(i + 1).toString(16)}`);
      await ip(`netns add ${name}`);
      await ip(`link add to-${i} type veth peer name eth0 netns ${name}`);
      await ip(`link set to-${i} master hub up`);
      await ip(`-n ${name} addr add ${machines.addressOf(name)}/64 dev eth0 nodad`);
      await ip(`-n ${name} link set eth0 up`);
      await ip(`-n ${name} link set lo up`);
    }
    await machines.know(names);
    await machines.file("/etc/resolv.conf", "nameserver ::1\n"); // No external name server is queried.
    return machines;
  }

  addressOf(name: string): string {
    return this.#addresses.get(name) ?? "";
  }

  /** From now on, only these names resolve. */
  know(names: readonly string[]): Promise<void> {
    return this.file(
      "/etc/hosts",
      ["127.0.0.1 localhost", "::1 localhost", ...names.map((name) => `${this.addressOf(name)} ${name}`), ""].join(
        "\n",
      ),
    );
  }

  /** Replaces the file that the machines see at this path. The host's file is unchanged. */
  async file(path: string, text: string): Promise<void> {
    const own = join(this.folder, path.replaceAll("/", "-"));
    writeFileSync(own, text);
    await this.must("mount", "--bind", own, path);
  }

  /** @param machine null to run on the bridge, where the clients are */
  before(machine: string | null): readonly [string, ...string[]] {
    return [
      "nsenter",
      ...this.#inside.slice(1),
      ...(machine === null ? [] : ["nsenter", `--net=/run/netns/${machine}`]),
    ];
  }

  launch(machine: string | null, words: readonly string[], environment: NodeJS.ProcessEnv = {}): ChildProcess {
    const [first, ...more] = this.before(machine);
    return spawn(first, [...more, ...words], {
      env: { ...process.env, ...environment },
      stdio: ["pipe", "pipe", "pipe"],
    });
  }

  async run(machine: string | null, ...words: readonly string[]): Promise<Ran> {
    return this.feed(machine, words, "");
  }

  feed(machine: string | null, words: readonly string[], input: string): Promise<Ran> {
    return new Promise((resolve, reject) => {
      const child = this.launch(machine, words);
      const said = { stdout: "", stderr: "" };
      child.stdout?.on("data", (chunk: Buffer) => (said.stdout += chunk.toString("utf8")));
      child.stderr?.on("data", (chunk: Buffer) => (said.stderr += chunk.toString("utf8")));
      child.stdin?.on("error", () => undefined);
      child.on("error", reject);
      child.on("close", (code) => resolve({ code: code ?? -1, ...said }));
      child.stdin?.end(input);
    });
  }

  async must(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(null, ...words);
    if (code !== 0) throw new Error(`${words.join(" ")}: ${stderr.trim() || `exit code ${code}`}`);
    return stdout;
  }

  async end(): Promise<void> {
    const gone = new Promise((resolve) => this.keeper.once("exit", resolve));
    if (this.keeper.exitCode === null && this.keeper.signalCode === null) {
      this.keeper.stdin?.end();
      await gone;
    }
    rmSync(this.folder, { recursive: true, force: true });
  }
}
