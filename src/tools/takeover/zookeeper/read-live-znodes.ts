/** Copies znodes from a running ZooKeeper, read-only. A znode with denied access is never treated as missing. */
import { type ZkResult, connectZooKeeper, type ZooKeeper } from "../../../controller/zookeeper/client/client.js";
import type { ZooKeeperConfig } from "../../../controller/zookeeper/client/session.js";
import { BROKERS } from "../../../controller/zookeeper/coordination/paths.js";
import { whileProgressing } from "../../../platform/world/progress-timeout.js";
import type { World } from "../../../platform/world/world.js";
import { insert, rejectTakeover, znode, type Znode, type ZnodeTree } from "./tree.js";

export const USE_FILES =
  "specify ZooKeeper's files with --zookeeper-data DIR (its dataDir, and its dataLogDir if it has one)";

const SESSION_MS = 30_000;
/** A batch of requests times out after this long without any response. */
const RESPONSE_TIMEOUT_MS = 20_000;
const AT_ONCE = 1_000;
const TRIES = 5;
const POLL_MS = 250;

export interface LiveReading extends Pick<ZooKeeperConfig, "servers" | "chroot"> {
  readonly wanted: readonly (readonly [path: string, levels: number])[];
  /** How long to wait for brokers to deregister. Killed brokers stay registered until their sessions expire. */
  readonly waitMs: number;
}

/** @throws TakeoverRejected */
export async function readLiveTree(world: World, reading: LiveReading): Promise<ZnodeTree> {
  const { servers, chroot } = reading;
  const client = connectZooKeeper(world, { servers, chroot, sessionMs: SESSION_MS, inFlightMax: AT_ONCE });
  try {
    const reader = new TreeReader(world, client, chroot);
    await reader.waitForNoBrokers(reading.waitMs);
    for (const [path, levels] of reading.wanted) await reader.copy(path, levels);
    return { root: reader.root, zxid: reader.zxid, isLive: true };
  } finally {
    await client.close();
  }
}

class TreeReader {
  readonly root = znode();
  zxid = 0n;

  constructor(
    readonly world: World,
    readonly client: ZooKeeper,
    readonly chroot: string,
  ) {}

  /** Ends with a sync, so that even a ZooKeeper follower has all of the brokers' writes. */
  async waitForNoBrokers(waitMs: number): Promise<void> {
    const { clock } = this.world;
    await this.#sync();
    const endMs = clock.nowMs() + waitMs;
    while (clock.nowMs() < endMs) {
      const [brokers] = await this.#askAll([BROKERS], (path) => this.client.children(path));
      if ((brokers?.value.names.length ?? 0) === 0) break;
      await clock.sleep(POLL_MS);
    }
    await this.#sync();
  }

  /** Copies one tree level at a time, to avoid a round trip for each znode. */
  async copy(top: string, levels: number): Promise<void> {
    let paths = [top];
    for (let level = 0; paths.length > 0; level++) {
      const nodes = await this.#askAll(paths, (path) => this.client.get(path));
      for (const { path, value } of nodes)
        this.#put(path, znode(value.data, value.stat.version, value.stat.ephemeralOwner));
      const parents = nodes.filter(({ value }) => level < levels && value.stat.numChildren > 0).map(({ path }) => path);
      const lists = await this.#askAll(parents, (path) => this.client.children(path));
      paths = lists.flatMap(({ path, value }) => value.names.map((name) => `${path}/${name}`));
    }
  }

  #put(path: string, node: Znode): void {
    if (insert(this.root, path, node)) return;
    for (let end = path.indexOf("/", 1); end > 0; end = path.indexOf("/", end + 1))
      insert(this.root, path.slice(0, end), znode());
    insert(this.root, path, node);
  }

  async #sync(): Promise<void> {
    await this.#askAll(["/"], (path) => this.client.sync(path));
  }

  /** Nodes that do not exist are left out. */
  async #askAll<T>(paths: readonly string[], ask: (path: string) => Promise<ZkResult<T>>) {
    const found: { readonly path: string; readonly value: T }[] = [];
    const { clock } = this.world;
    let lastResponseMs = -Infinity;
    for (let at = 0; at < paths.length; at += AT_ONCE) {
      const asked = paths.slice(at, at + AT_ONCE).map(async (path) => {
        const response = await retried(() => ask(path));
        lastResponseMs = clock.nowMs();
        return { path, response };
      });
      const responses = await whileProgressing(clock, RESPONSE_TIMEOUT_MS, () => lastResponseMs, Promise.all(asked));
      if (responses === null)
        rejectTakeover(
          "zookeeper-unreachable",
          `${this.client.awaits ?? "ZooKeeper is not responding"}. Start ZooKeeper. Alternatively, or if it requires TLS or SASL, ${USE_FILES}`,
        );
      for (const { path, response } of responses) {
        if (response.ok) {
          found.push({ path, value: response.value });
          if (response.zxid > this.zxid) this.zxid = response.zxid;
        } else if (response.error === "no-auth")
          rejectTakeover(
            "zookeeper-closed",
            `${this.chroot}${path} in ZooKeeper is readable only by Kafka: ${USE_FILES}`,
          );
        else if (response.error !== "no-node")
          rejectTakeover(
            "zookeeper-unreachable",
            `ZooKeeper returned ${response.error} for ${this.chroot}${path}. Try again. Alternatively, or if ZooKeeper requires SASL, ${USE_FILES}`,
          );
      }
    }
    return found;
  }
}

/** Retrying is safe: another server accepts the session only if it is at least as current as the earlier reads. */
async function retried<T>(ask: () => Promise<ZkResult<T>>): Promise<ZkResult<T>> {
  for (let tries = 1; ; tries++) {
    const response = await ask();
    if (response.ok || response.error !== "connection-loss" || tries === TRIES) return response;
  }
}
