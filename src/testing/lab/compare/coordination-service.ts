/**
 * An arm's coordination service: an ensemble of Apache or built-in ZooKeeper servers. In Raft mode, it has no servers.
 */
import type { World } from "../../../platform/world/world.js";
import { connectZooKeeper } from "../../../controller/zookeeper/client/client.js";
import { checkSession } from "../zookeeper-connectivity-check.js";
import { valuesIn } from "../four-letter-words.js";
import type { ZooKeeperServerProcess } from "../zookeeper-server-process.js";

export class CoordinationService {
  /**
   * @param servers the running servers
   * @param settingLines the total number of configuration lines of all servers
   * @param versions the servers' software versions, by name
   */
  constructor(
    readonly world: World,
    readonly servers: readonly ZooKeeperServerProcess[],
    readonly settingLines: number,
    readonly versions: { readonly [name: string]: string } = {},
  ) {}

  /** The process ids of the running servers. */
  get pids(): readonly number[] {
    return this.servers.flatMap(({ pid }) => pid ?? []);
  }

  /** Returns the session timeout that the ensemble grants when a client requests `askedMs`. */
  async negotiatedMs(askedMs: number): Promise<number> {
    const { world, servers } = this;
    if (servers.length === 0) return askedMs;
    const client = connectZooKeeper(world, { servers, chroot: "", sessionMs: askedMs, inFlightMax: 1 });
    const wrong = await checkSession(world.clock, client, true);
    await client.close();
    if (wrong !== null) throw new Error(wrong);
    return client.negotiatedMs;
  }

  /** Returns the counters since startup, summed over all servers. `transactions` is the sum of their zxid counters. */
  async counters(): Promise<{ readonly [name: string]: number }> {
    const sums: { [name: string]: number } = {};
    const count = (name: string, value: number) => void (sums[name] = (sums[name] ?? 0) + value);
    for (const server of this.servers) {
      for (const [name, value] of valuesIn(await server.ask("mntr"))) count(name, value);
      const [, zxid = "0"] = /^Zxid: (0x[0-9a-f]+)$/m.exec(await server.ask("srvr")) ?? [];
      count("transactions", Number(BigInt.asUintN(32, BigInt(zxid)))); // the upper half is the epoch
    }
    return sums;
  }

  /** Kills all servers concurrently. */
  async kill(): Promise<void> {
    await Promise.all(this.servers.map((one) => one.kill()));
  }

  async killLeader(): Promise<void> {
    for (const one of this.servers) if (/^Mode: leader$/m.test(await one.ask("srvr"))) return one.kill();
  }

  /** Starts killed servers on the same files. */
  async restart(): Promise<void> {
    await Promise.all(this.servers.filter(({ pid }) => pid === null).map((one) => one.start()));
  }

  /** Suspends all servers, or resumes them. */
  signal(name: "SIGSTOP" | "SIGCONT"): void {
    for (const one of this.servers) one.signal(name);
  }
}
