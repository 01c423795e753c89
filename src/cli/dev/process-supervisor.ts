/**
 * Supervises the processes of `kontiki dev`: the nodes and, if needed, a ZooKeeper server. They start together and
 * restart after a crash. ZooKeeper stops last.
 */
import { OWN_TICK_MS } from "../../node/dev-settings.js";
import { OWN_ZOOKEEPER } from "../../node/data-directory-checks.js";
import { hideFromGit } from "../../platform/host/disk/hide-from-git.js";
import { startNodeProcess, type Child } from "../../platform/host/process/child.js";
import type { NodeLogSummarizer } from "../../platform/host/process/node-log-summarizer.js";
import { isPaused } from "../../platform/host/process/sigstop-detection.js";
import { pathBeside, pause, print, uptimeMs } from "../../platform/host/process/args-env-stdio.js";
import { planRestart, restartText } from "./process-restart-policy.js";
import type { Revived } from "./revive-node-command.js";

const MAIN = pathBeside(__dirname, "../../main.js");

type End = Parameters<Parameters<Child["onExit"]>[0]>[0];

interface DevHooks {
  onReady(): void;
  /** Called when all processes have exited. `well` is true after a requested stop, and false after a failure. */
  onEnd(well: boolean): void;
}

interface Restarts {
  /** The restart delay, or null to disable restarts. */
  readonly afterMs: number | null;
  /** The command line that the user can run to restart a node. */
  readonly revive: string;
}

/** A node or the ZooKeeper server, tracked across restarts. */
interface Member {
  /** The node id, or null for the ZooKeeper server. */
  readonly id: number | null;
  readonly name: string;
  readonly spawn: () => Child;
  state:
    | { readonly is: "starting"; readonly child: Child }
    | { readonly is: "ready"; readonly child: Child; readonly sinceMs: number }
    | { readonly is: "down"; readonly returns: boolean };
  restarts: number;
  /** The schema registry port of the node's most recent process. */
  registryPort?: number | undefined;
  /** Callbacks to run when the process becomes ready or exits. */
  readonly waiters: (() => void)[];
}

const childOf = ({ state }: Member): readonly Child[] => (state.is === "down" ? [] : [state.child]);

export class ProcessSupervisor {
  stopping = false;
  readonly #members: Member[] = [];
  #wasReady = false;
  #failed = false;

  constructor(
    readonly events: NodeLogSummarizer,
    readonly hooks: DevHooks,
    readonly restarts: Restarts,
  ) {}

  /** The running node processes. */
  get nodes(): readonly Child[] {
    return this.#members.filter(({ id }) => id !== null).flatMap(childOf);
  }

  get zookeeper(): Child | null {
    return this.#members.filter(({ id }) => id === null).flatMap(childOf)[0] ?? null;
  }

  /** The schema registry ports of the nodes that are ready. */
  get registryPorts(): readonly number[] {
    return this.#members.flatMap(({ state, registryPort }) => (state.is === "ready" ? (registryPort ?? []) : []));
  }

  /** @param data the parent of ZooKeeper's data directory */
  startZooKeeper(at: { readonly host: string; readonly port: number }, data: string): void {
    const addressArguments = [
      "--host",
      at.host,
      "--port",
      String(at.port),
      "--data",
      data,
      "--tick",
      String(OWN_TICK_MS),
    ];
    this.#add(null, () => {
      hideFromGit(`${data}/${OWN_ZOOKEEPER}`);
      const child = startNodeProcess({ script: MAIN, arguments: ["zookeeper", ...addressArguments] });
      child.onErrorLine((line) => this.events.line("zookeeper", line)); // ZooKeeper logs to stderr
      return child;
    });
  }

  /** @param settings one map of settings per node */
  startNodes(settings: readonly ReadonlyMap<string, string>[]): void {
    for (const [i, own] of settings.entries()) {
      const id = i + 1;
      const environment = Object.fromEntries(
        [...own].map(([name, value]) => [`KAFKA_${name.toUpperCase().replaceAll(".", "_")}`, value]),
      );
      const directory = own.get("log.dirs");
      this.#add(id, () => {
        // Not the parent directory, which may contain project files.
        if (directory !== undefined) hideFromGit(directory);
        const child = startNodeProcess({ script: MAIN, arguments: ["node"], environment });
        child.onLine((line) => this.events.line(id, line));
        child.onErrorLine((line) => print(`node ${id}: ${line}\n`));
        return child;
      });
    }
  }

  /**
   * Resumes paused processes, starts stopped processes, and waits until each is ready or has exited again.
   * @param ids the node ids, or null for all. ZooKeeper is always included, because no node can start without it.
   */
  async revive(ids: readonly number[] | null, waitMs: number): Promise<readonly Revived[]> {
    const wanted = this.#members.filter(({ id }) => id === null || ids === null || ids.includes(id));
    const paused = wanted.filter((member) => childOf(member).some(({ pid }) => isPaused(pid)));
    for (const child of paused.flatMap(childOf)) child.signal("SIGCONT");
    const missing = wanted.filter((member) => member.state.is !== "ready" || paused.includes(member));
    for (const member of missing) {
      member.restarts = 0;
      if (member.state.is === "down" && !this.stopping) this.#start(member);
    }
    const starting = missing.filter(({ state }) => state.is === "starting");
    const settled = starting.map(({ waiters }) => new Promise<void>((resolve) => waiters.push(resolve)));
    await Promise.race([Promise.all(settled), pause(waitMs)]);
    return missing.map((one) => ({
      name: one.name,
      state: one.state.is,
      pid: childOf(one)[0]?.pid ?? null,
      ...(paused.includes(one) && { wasPaused: true }),
    }));
  }

  stop(): void {
    this.stopping = true;
    for (const node of this.nodes) node.signal("SIGTERM");
    this.#endAfterLastNode();
  }

  kill(): void {
    for (const child of this.#members.flatMap(childOf)) child.signal("SIGKILL");
  }

  #add(id: number | null, spawn: () => Child): void {
    const name = id === null ? "zookeeper" : `node ${id}`;
    const member: Member = { id, name, spawn, state: { is: "down", returns: true }, restarts: 0, waiters: [] };
    this.#members.push(member);
    this.#start(member);
  }

  #start(member: Member): void {
    const child = member.spawn();
    member.state = { is: "starting", child };
    child.onExit((end) => this.#onExit(member, child, end));
    if (this.#wasReady) print(`${member.name} is restarting as process ${child.pid}\n`);
    if (member.id === null)
      member.state = { is: "ready", child, sinceMs: uptimeMs() }; // ZooKeeper sends no ready message
    else child.onMessage((message) => this.#onReady(member, child, message as Pick<Member, "registryPort">));
  }

  #onReady(member: Member, child: Child, { registryPort }: Pick<Member, "registryPort">): void {
    if (member.state.is !== "starting" || member.state.child !== child) return;
    member.registryPort = registryPort;
    member.state = { is: "ready", child, sinceMs: uptimeMs() };
    for (const waiter of member.waiters.splice(0)) waiter();
    if (this.#wasReady) return print(`${member.name} is back\n`);
    this.#wasReady = this.#members.every(({ state }) => state.is === "ready");
    if (this.#wasReady) this.hooks.onReady();
  }

  #onExit(member: Member, child: Child, { code, signal }: End): void {
    const { state, restarts } = member;
    if (state.is === "down" || state.child !== child) return; // a failed spawn reports its exit twice
    const readyForMs = state.is === "ready" ? uptimeMs() - state.sinceMs : null;
    const restart = planRestart({ code, readyForMs, restarts }, this.restarts.afterMs);
    const down = { is: "down", returns: restart.kind === "later" } as const;
    member.state = down;
    for (const waiter of member.waiters.splice(0)) waiter();
    if (this.stopping) return this.#endAfterLastNode();

    const exited = `${member.name} exited (${signal ?? `code ${code}`})`;
    if (!this.#wasReady) return this.#fail(exited); // a failure during initial startup stops the whole cluster
    if (!this.#members.some(({ id, state }) => id !== null && (state.is !== "down" || state.returns)))
      return this.#fail(`${exited}; ${restart.kind === "given-up" ? "it keeps failing, and " : ""}no node is left`);
    const meanwhile = member.id === null ? "metadata cannot change while ZooKeeper is down; " : "";
    print(`${exited}; ${meanwhile}${restartText(restart, this.restarts.revive)}\n`);
    if (restart.kind !== "later") return;
    member.restarts = restart.restarts;
    void pause(restart.delayMs).then(() => {
      if (member.state === down && !this.stopping) this.#start(member); // skipped if it was restarted manually
    });
  }

  #fail(line: string): void {
    print(`${line}\n`);
    this.#failed = true;
    this.stop();
  }

  /** Stops ZooKeeper after the last node, because the nodes close their sessions during shutdown. */
  #endAfterLastNode(): void {
    if (this.nodes.length > 0) return;
    if (this.zookeeper === null) this.hooks.onEnd(!this.#failed);
    else this.zookeeper.signal("SIGTERM");
  }
}
