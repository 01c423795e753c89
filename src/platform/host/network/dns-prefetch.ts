/** Resolves host names ahead of connections, and refreshes them because nodes change addresses. */
import { isIP } from "node:net";
import type { HostLifetime } from "../process/host-lifetime.js";
import type { NameResolver } from "./name-resolver.js";
import { clearTimeout, setInterval } from "../real-timers.js";

const REFRESH_MS = 60_000;

export class DnsPrefetch {
  #hosts: readonly string[] = [];
  #timer: NodeJS.Timeout | null = null;
  #asking = false;

  constructor(
    readonly life: HostLifetime,
    readonly names: NameResolver,
  ) {}

  /** Replaces the names. */
  set(hosts: readonly string[]): void {
    this.#hosts = [...new Set(hosts)].filter((host) => host !== "" && isIP(host) === 0);
    void this.#ask();
    if (this.#timer !== null) return;
    const timer = setInterval(() => void this.#ask({ again: true }), REFRESH_MS).unref();
    this.#timer = timer;
    this.life.keep(() => clearTimeout(timer));
  }

  /** Resolves sequentially, because few threads are available for lookups. */
  async #ask({ again = false } = {}): Promise<void> {
    if (this.#asking) return;
    this.#asking = true;
    const asked = new Set<string>();
    const next = () =>
      this.#hosts.find((host) => !asked.has(host) && (again || this.names.known.of(host).length === 0));
    for (let host = next(); host !== undefined && !this.life.halted; host = next()) {
      asked.add(host);
      await this.names.resolve(host).catch(() => undefined); // DNS is down, or the name is not published yet
    }
    this.#asking = false;
  }
}
