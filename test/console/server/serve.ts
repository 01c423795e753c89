/**
 * Starts a console for any cluster on a free loopback port. Its routes run from source in the test's thread, and the
 * page comes from the last build.
 */
import * as path from "node:path";
import type { ApiSettings, ClusterAccess, LogLine } from "../../../src/node/console/worker-message-types.js";
import { type ConsoleOptions, serveConsole } from "../../../src/node/console/serve.js";
import { addresses } from "../../../src/tools/common/parse-option-values.js";
import { ConsoleApi } from "../../../src/console/server/api.js";
import type { Routes } from "../../../src/console/server/route-types.js";
import { ROUTES } from "../../../src/console/server/route-table.js";
import { makeClientWorld } from "../../../src/platform/host/client-library-runtime.js";
import type { Clock } from "../../../src/platform/world/clock.js";

export interface TestConsoleOptions extends Partial<Pick<ConsoleOptions, "tls" | "names" | "urls" | "pageDirectory">> {
  readonly changes?: boolean;
  /** The SASL mechanisms of the cluster's listener. */
  readonly logins?: ApiSettings["mechanisms"];
  readonly fixed?: ApiSettings["fixed"];
  readonly routes?: Routes;
  readonly access?: Partial<ClusterAccess>;
}

export interface TestConsole {
  /** Without a trailing slash. */
  readonly url: string;
  readonly log: readonly LogLine[];
  /** Advances the console's clock without affecting its timers. */
  skip(ms: number): void;
  close(): Promise<void>;
}

/** @param bootstrap `host:port` addresses, as an array or comma-separated; empty for a console without a cluster */
export async function startConsole(
  bootstrap: string | readonly string[],
  { changes = true, logins = [], fixed = {}, routes = ROUTES, access, ...site }: TestConsoleOptions = {},
): Promise<TestConsole> {
  const world = makeClientWorld((cause) => {
    throw cause;
  });
  let skippedMs = 0;
  const clock: Clock = {
    nowMs: () => world.clock.nowMs() + skippedMs,
    wallMs: () => world.clock.wallMs(),
    after: (ms, fn) => world.clock.after(ms, fn),
    sleep: (ms) => world.clock.sleep(ms),
    soon: (fn) => world.clock.soon(fn),
    yield: () => world.clock.yield(),
  };
  const hasCluster = bootstrap.length > 0;
  const log: LogLine[] = [];
  const settings = { mechanisms: logins, subjectClaim: "sub", allowsChanges: changes, hasCluster, fixed };
  const server = await serveConsole({
    at: { host: "127.0.0.1", port: 0 },
    tls: null,
    hasLogins: logins.length > 0,
    names: [],
    urls: [],
    pageDirectory: path.resolve(__dirname, "../../../dist/page"),
    api: new ConsoleApi({ ...world, clock }, settings, routes, (line) => {
      log.push(line);
      if (line.level === "error") console.error(line.fields["cause"]);
    }),
    cluster: () => ({ bootstrap: hasCluster ? addresses([bootstrap].flat().join(",")) : [], ...access }),
    ...site,
  });
  return {
    url: `${site.tls == null ? "http" : "https"}://127.0.0.1:${server.port}`,
    log,
    skip: (ms) => void (skippedMs += ms),
    async close() {
      await server.close();
      world.halt("closed");
    },
  };
}
