/** Runs one command against a cluster and prints its result. */
import { printable } from "../platform/base/escape-control-characters.js";
import { forPeople, rememberUntrusted } from "../platform/host/output-injection-guard.js";
import { openLog } from "../platform/host/logging/logger.js";
import { commandLine, exit, onOutputClosed, printBytes, printError } from "../platform/host/process/args-env-stdio.js";
import { NO_RPC } from "../platform/host/rpc/no-rpc.js";
import { makeWorld, type HostWorld } from "../platform/host/create-real-world.js";
import { KafkaClient, type ConnectOptions } from "../client/cluster/kafka-client.js";
import { CurrentBroker } from "../client/cluster/current-broker.js";
import type { ClientFile } from "./connect/client-config.js";
import { openClientFile } from "./connect/apply-client-config-file.js";
import { withPasswordRotation } from "./connect/with-password-rotation.js";
import { addresses } from "../tools/common/parse-option-values.js";
import { requireQuorum, warnWithoutQuorum, watchQuorum } from "../tools/voters/await-quorum-leader.js";
import { note } from "./output/stderr-messages.js";
import { filterMessage } from "../platform/host/process/output-text-filter.js";
import type { CommandResult } from "../tools/common/command-result.js";
import { traceOf } from "../client/cluster/errors.js";
import { commandWording, USUAL_OPTIONS } from "./connect/error-messages.js";

export const TIMEOUT_MS = 30_000;

/** Options of every command that connects to a cluster. */
export interface ClusterOptions {
  readonly bootstrap: string;
  readonly commandConfig?: string;
  /** The content of `commandConfig`, if it has been read. A pipe cannot be read again. */
  readonly clientFile?: ClientFile;
  readonly json?: boolean;
}

/** How a command depends on the metadata quorum. */
export type QuorumNeed =
  | "write" // changes metadata, which requires a quorum leader
  | "read" // fails unless the metadata is current, because its result would be wrong
  | "diagnose" // shows the newest metadata that is available, even during an outage
  | "leaders" // relies on partition leader elections
  | "nothing"; // reports on the quorum itself

/** The warnings for a command that runs while the quorum has no leader. */
const WITHOUT = {
  read: "using the metadata on which the brokers agree",
  diagnose: "metadata may be out of date",
  leaders: "no partition leader can be elected until the quorum recovers",
};

/** Runs a command with its own World. The process exits if standard output is closed. */
export function withWorld<T>(run: (world: HostWorld) => Promise<T>): Promise<T> {
  onOutputClosed(() => exit(0));
  return inWorld(run);
}

/** @param disk the root directory, and the durability of writes */
export async function inWorld<T>(
  run: (world: HostWorld) => Promise<T>,
  disk: Pick<Parameters<typeof makeWorld>[0], "root" | "syncClass"> = { root: ".", syncClass: "data" },
): Promise<T> {
  const world = makeWorld({
    ...disk,
    rpc: NO_RPC,
    log: openLog({ level: "silent", write: () => undefined }),
    onHalt: ({ reason, cause }) => {
      if (cause === undefined) return;
      printError(`kontiki: ${reason}: ${traceOf(cause)}\n`);
      exit(1); // pending promises would never settle
    },
  });
  try {
    return await run(world);
  } finally {
    world.halt("done");
  }
}

/** Returns the connection options, including the credentials and certificates from --command-config. */
export function connectOptionsOf(
  world: HostWorld,
  { commandConfig, clientFile, bootstrap }: ClusterOptions,
  names = USUAL_OPTIONS,
): ConnectOptions {
  const { network, clock, random } = world;
  rememberUntrusted(commandLine()); // arguments may be untrusted names that a script took from --json output
  const file = clientFile ?? (commandConfig === undefined ? undefined : openClientFile(commandConfig));
  const access = file && withPasswordRotation(file, addresses(bootstrap));
  const clientId = file?.values.get("client.id");
  const wording = commandWording(access?.security, names);
  return {
    network,
    clock,
    random,
    onResponse: rememberUntrusted,
    wording,
    ...access,
    ...(clientId && { clientId }),
  };
}

/** @param within pass `inWorld` if the command must continue when standard output is closed */
export function withCluster<T>(
  options: ClusterOptions,
  needs: QuorumNeed,
  run: (client: KafkaClient) => Promise<T>,
  within = withWorld,
): Promise<T> {
  return within(async (world) => {
    const connectOptions = connectOptionsOf(world, options);
    const bootstrap = addresses(options.bootstrap);
    const broker = new CurrentBroker(await KafkaClient.connect(connectOptions, bootstrap, TIMEOUT_MS, note), bootstrap);
    try {
      if (needs === "nothing") return await run(broker.client);
      const doubt = await broker.find();
      if (needs === "write") {
        await requireQuorum(broker.client, note);
        await broker.require();
        world.own(watchQuorum(broker.client, note), "watching the quorum");
        return await run(broker.client);
      }
      if (doubt !== null && needs === "read") {
        note(`${doubt}; waiting for an election`);
        await broker.require();
      }
      const [result] = await Promise.all([run(broker.client), warnWithoutQuorum(broker.client, note, WITHOUT[needs])]);
      return result;
    } finally {
      broker.client.close();
    }
  });
}

/** For a command that checks the network before it connects. */
export async function runUnconnected(
  options: ClusterOptions,
  run: (connectOptions: ConnectOptions, connect: () => Promise<KafkaClient>) => Promise<CommandResult>,
): Promise<void> {
  const result = await withWorld((world) => {
    const connectOptions = connectOptionsOf(world, options);
    return run(connectOptions, () =>
      KafkaClient.connect(connectOptions, addresses(options.bootstrap), TIMEOUT_MS, note),
    );
  });
  await show(options, result);
}

export async function show(
  { json }: Pick<ClusterOptions, "json">,
  { text, data, json: exact, isFile = false, recordsLength = 0, exitCode = 0 }: CommandResult,
): Promise<void> {
  const plain = (_: string, value: unknown) => (typeof value === "bigint" ? Number(value) : value);
  const shown = json
    ? printable(exact ?? JSON.stringify(data, plain, 2))
    : isFile
      ? printable(text)
      : forPeople(text.slice(0, recordsLength) + filterMessage(text.slice(recordsLength)));
  await printBytes(Buffer.from(`${shown}\n`));
  exit(exitCode); // a pending connection would delay the exit
}
