/** Runs a takeover with this machine's disks and network, for `kontiki takeover` and for node startup. */
import { VERSION } from "../../client/connection/version.js";
import type { NodeConfig } from "../../node/config.js";
import { SettingsError } from "../../node/settings.js";
import { ourDirectoryIn } from "../../node/kafka-migration-marker-file.js";
import { nodeId } from "../../platform/base/branded-id-types.js";
import { numberRanges } from "../../platform/format/lists.js";
import { openLog } from "../../platform/host/logging/logger.js";
import { ownerIfReadOnly } from "../../platform/host/process/container-file-helpers.js";
import { RpcHub } from "../../platform/host/rpc/rpc-hub.js";
import { NO_RPC } from "../../platform/host/rpc/no-rpc.js";
import type { Untrusted } from "../../platform/host/rpc/mutual-tls-authentication.js";
import type { ThreadSide } from "../../platform/host/threads/thread.js";
import { makeWorld } from "../../platform/host/create-real-world.js";
import type { Carrier } from "../../platform/world/carrier-rpc.js";
import type { World } from "../../platform/world/world.js";
import type { TakeoverReport } from "../../tools/takeover/plan/build-takeover-report.js";
import { allDirectories } from "../../tools/takeover/state-file.js";
import { checkCertificates } from "../../tools/takeover/settings/check-certificate-compatibility.js";
import { checkNetwork } from "../../tools/takeover/settings/network-checks.js";
import { oldClientNotes } from "../../tools/takeover/settings/old-client-warnings.js";
import {
  cameLater,
  prepareTakeover,
  type Prepared,
  type SetupOptions,
} from "../../tools/takeover/derive-config-from-kafka.js";
import { dryRun, takeOver, type TakeoverOutcome } from "../../tools/takeover/take-over.js";
import { TakeoverRejected, type OnProgress, type Rejection } from "../../tools/takeover/types.js";
import { type From, sourceOf } from "./node-settings-source.js";

const WITHOUT = "kontiki.takeover.without";

export interface HostOptions extends SetupOptions {
  readonly without?: readonly number[] | undefined;
  readonly acceptLoss?: readonly string[] | undefined;
  readonly onPrepared?: (config: NodeConfig) => Promise<void>;
  /** In a thread, which must close its gRPC connections before it ends. */
  readonly beforeEnd?: ThreadSide["beforeEnd"];
  readonly onProgress: OnProgress;
  readonly onWaiting: (text: string) => void;
}

/** @throws TakeoverRejected, SettingsError */
export function takeOverHere(from: From, options: HostOptions): Promise<TakeoverOutcome> {
  return prepared(from, options, async (world, found, steps) => {
    const { setup, notes } = found;
    const certificates = await certificateFindings(world, found, null);
    const rejections = [
      ...readOnlyDirectories(allDirectories(setup)),
      ...found.refusals,
      ...(found.isNew ? certificates.refusals : []),
    ];
    if (rejections.length > 0) throw new TakeoverRejected(rejections);
    const outcome = await takeOver(world, setup, steps);
    const clients = outcome.report === null ? [] : oldClientNotes(outcome.report);
    return outcome.did === "taken-over"
      ? { ...outcome, notes: [...notes, ...certificates.notes, ...clients, ...outcome.notes] }
      : outcome;
  });
}

/** @throws `TakeoverRejected` or `SettingsError` if no report can be produced */
export function dryRunHere(from: From, options: HostOptions): Promise<TakeoverReport> {
  return prepared(from, options, async (world, found, steps) => {
    const { setup, config } = found;
    const report = await dryRun(world, setup, steps);
    // A dry run requires write access only to the directories that will contain Kontiki's data directory.
    const closed = readOnlyDirectories(allDirectories(setup).filter(({ from, into }) => into === ourDirectoryIn(from)));
    const isKafkaRunning = report.refusals.some(({ code }) => code === "kafka-running");
    const check = { config, setup, without: steps.without, isKafkaRunning };
    const network = found.hasOwnSettings ? [] : [await checkNetwork(world.network, check)];
    const all = [found, await certificateFindings(world, found, report), ...network, report];
    return {
      ...report,
      refusals: [...closed, ...all.flatMap(({ refusals: rejections }) => rejections)],
      notes: [...all.flatMap(({ notes }) => notes), ...oldClientNotes(report)],
    };
  });
}

/** @param report the dry run's report, which also lists the brokers that are not voters */
function certificateFindings({ clock }: World, { config, hasOwnSettings }: Prepared, report: TakeoverReport | null) {
  const nodes = [...config.voters.map(({ id }) => id), ...(report?.cluster?.brokers ?? [])];
  const hasPeers = !config.roles.broker || nodes.some((id) => id !== config.nodeId);
  return checkCertificates(config, {
    hasPeers,
    checksNames: report === null || !hasOwnSettings,
    nowMs: clock.wallMs(),
  });
}

export const cameLaterHere = (from: From): Promise<boolean> =>
  inHostWorld(NO_RPC, (world) => cameLater(world, sourceOf(from)));

export async function inHostWorld<T>(rpc: Carrier, run: (world: World) => Promise<T>): Promise<T> {
  let reject: (cause: unknown) => void = () => undefined;
  const halted = new Promise<never>((_, given) => (reject = given));
  const world = makeWorld({
    root: ".",
    syncClass: "data",
    rpc,
    log: openLog({ level: "silent" }),
    onHalt: ({ cause }) => (cause === undefined ? undefined : reject(cause)), // pending promises would never settle
  });
  try {
    return await Promise.race([run(world), halted]);
  } finally {
    world.halt("done");
  }
}

function prepared<T>(
  from: From,
  options: HostOptions,
  run: (world: World, prepared: Prepared, steps: Parameters<typeof takeOver>[2]) => Promise<T>,
): Promise<T> {
  const line = new NodeLine(options.onWaiting);
  options.beforeEnd?.(() => line.close());
  const work = async (world: World) => {
    const found = await prepareTakeover(world, sourceOf(from), options);
    const { config, setup, nodeSettings } = found;
    await options.onPrepared?.(config);
    await line.start(config, null);
    return run(world, found, {
      without: (options.without ?? withoutIn(config)).map(nodeId),
      acceptLoss: [...(options.acceptLoss ?? []), ...config.settings.list("kontiki.takeover.accept.loss")],
      build: VERSION,
      nodeSettings,
      listen: () => line.start(config, setup.roles.controller ? config.controllerListener : null),
      onProgress: options.onProgress,
      onWaiting: options.onWaiting,
    });
  };
  return inHostWorld(line, work).finally(() => line.close());
}

/** @throws SettingsError */
function withoutIn({ settings }: NodeConfig): readonly number[] {
  const text = settings.text(WITHOUT) ?? "";
  const ids = text === "" ? [] : numberRanges(text);
  if (ids === null) throw new SettingsError(`${WITHOUT}=${text}: must be a comma-separated list of node ids`);
  return ids;
}

/** Reports unwritable directories. They are common in containers, because each image runs as a different user. */
function readOnlyDirectories(directories: Prepared["setup"]["folders"]): readonly Rejection[] {
  return [...new Set(directories.map(({ from }) => from))].flatMap((from) => {
    const owner = ownerIfReadOnly(from);
    const message = `this user cannot write to ${from}: run the takeover and the node as the directory's owner, ${owner}. In a Compose file, set user: "${owner}"`;
    return owner === null ? [] : [{ code: "read-only-folder", message }];
  });
}

/**
 * The takeover's RPC transport. It can connect to other nodes immediately, but listens only after Kafka is known to
 * have released the controller port.
 */
export class NodeLine implements Carrier {
  readonly #hubs: RpcHub[] = [];
  readonly #said = new Set<string>();

  constructor(private readonly say: (text: string) => void) {}

  async start({ nodeSecurity }: NodeConfig, listen: NodeConfig["controllerListener"]): Promise<void> {
    const onUntrusted = ({ peer, why }: Untrusted) => {
      const text = `the connection with ${peer.host} failed because of a certificate: ${why}`;
      if (!this.#said.has(text)) this.say(text);
      this.#said.add(text);
    };
    this.#hubs.unshift(await RpcHub.start({ listen, security: nodeSecurity && { ...nodeSecurity, onUntrusted } }));
  }

  serve: Carrier["serve"] = (method, onStream) => (this.#hubs[0] ?? NO_RPC).serve(method, onStream);
  open: Carrier["open"] = (to, method) => (this.#hubs[0] ?? NO_RPC).open(to, method);

  close(): void {
    for (const hub of this.#hubs) hub.close();
  }
}
