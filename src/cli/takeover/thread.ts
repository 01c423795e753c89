/**
 * Runs the takeover before node startup. It uses a temporary thread, so the node retains none of its code or memory.
 */
import { readHttp, type NodeConfig } from "../../node/config.js";
import { serveHttp, type HttpServer } from "../../platform/host/http/metrics-health-server.js";
import { openLog, type LogLevel } from "../../platform/host/logging/logger.js";
import { uptimeMs } from "../../platform/host/process/args-env-stdio.js";
import { threadSide, type ThreadSide } from "../../platform/host/threads/thread.js";
import { reportLines } from "../../tools/takeover/plan/build-takeover-report.js";
import { cameLaterHere, takeOverHere } from "./take-over-here.js";
import type { From } from "./node-settings-source.js";
import { DID, isWarning, progressText } from "./messages.js";

export interface ThreadData {
  readonly from: From;
  readonly level: LogLevel;
}

const PROGRESS_EVERY_MS = 10_000;

async function run({ data, beforeEnd }: ThreadSide): Promise<void> {
  const { from, level } = data as ThreadData; // passed by node-startup-hook.ts
  if (await cameLaterHere(from)) return;
  const log = openLog({ level });
  let lines = log.logger({}, null);
  let doing = "reading the settings";
  let loggedMs = uptimeMs();
  const servers: HttpServer[] = [];
  try {
    const { did, report, notes } = await takeOverHere(from, {
      beforeEnd,
      async onPrepared(config) {
        lines = log.logger({ node: config.nodeId }, null);
        servers.push(...(await serveProbes(config, () => doing)));
      },
      onProgress(progress) {
        doing = progressText(progress);
        if (uptimeMs() - loggedMs < PROGRESS_EVERY_MS) return;
        loggedMs = uptimeMs();
        lines.info({ detail: doing }, "taking over");
      },
      onWaiting: (text) => lines.info({ detail: (doing = text) }, "taking over"),
    });
    for (const detail of [...(report === null ? [] : reportLines(report)), ...notes])
      lines[isWarning(detail) ? "warn" : "info"]({ detail }, "takeover");
    lines.info({}, DID[did]);
  } finally {
    for (const server of servers) await server.close();
    log.flush();
  }
}

/**
 * Serves health probes during the takeover. Otherwise, failed probes would restart a node that is verifying a lot of
 * data or waiting for other nodes.
 */
async function serveProbes({ settings }: NodeConfig, doing: () => string): Promise<readonly HttpServer[]> {
  const at = readHttp(settings);
  if (at === null) return [];
  const text = (status: number, body: string) => ({ status, contentType: "text/plain; charset=utf-8", body });
  const busy = () => text(503, `the node is taking over Kafka's log directories: ${doing()}\n`);
  return [await serveHttp({ ...at, routes: { "/live": () => text(200, "live\n"), "/startup": busy, "/ready": busy } })];
}

const side = threadSide();
if (side !== null) run(side).then(side.ready, side.failed);
