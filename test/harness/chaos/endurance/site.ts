/** The machines of an endurance run: three secured nodes with memory limits, behind delaying relays. */
import { spawn } from "node:child_process";
import { appendFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { readClientConfig } from "../../../../src/cli/connect/client-config.js";
import { collectorFlags, heapFlags } from "../../../../src/platform/host/process/heap-size.js";
import { Bucket } from "../bucket.js";
import { clientWorld } from "../clients.js";
import { Cluster, type ClusterOptions } from "../cluster.js";
import { command } from "../commands.js";
import { addressOf, nodeSpace } from "../network.js";
import { MAIN, PORT } from "../node.js";
import { compareReplicas } from "../replicas.js";
import { LONG_LIVED, NODE_IDS } from "./schedule.js";
import { nodeSettingsFor, type Secrets, SHORT_PERIODS, writeSecrets } from "./settings.js";

export interface SiteOptions extends Pick<ClusterOptions, "folder" | "fileSystem" | "onFall"> {
  readonly roundTripMs: number;
  readonly diskBytes: number;
  readonly memoryBytes: number;
  /** By node: a command prefix that enters the node's memory cgroup. */
  readonly cgroups: readonly (readonly string[])[];
  /** The path of the MinIO executable. */
  readonly s3Server: string;
  readonly onError: (text: string) => void;
}

export class Site {
  static readonly hosts = NODE_IDS.map((id) => addressOf(id, true));
  readonly cluster: Cluster;
  readonly bucket: Bucket;

  private constructor(
    readonly options: SiteOptions,
    readonly secrets: Secrets,
  ) {
    const { folder, fileSystem, onFall, diskBytes, memoryBytes, cgroups, onError } = options;
    // In production, a node re-executes itself with these flags. The IPC channel prevents that here, so they are passed
    // directly.
    const flags = [...heapFlags(memoryBytes, memoryBytes, ""), ...collectorFlags(memoryBytes, "")];
    const probe = ["--require", join(__dirname, "memory-probe.js")];
    this.bucket = new Bucket(options.s3Server, folder, true);
    this.cluster = new Cluster({
      ...{ count: NODE_IDS.length, folder, fileSystem, onFall, diskBytes, settings: {}, lacks: new Map(), jumping: [] },
      bucket: this.bucket,
      wrappers: cgroups,
      runtimeFlags: NODE_IDS.map((id) => (id === LONG_LIVED ? [...flags, ...probe] : flags)),
      world: clientWorld((cause) => onError(`the health check failed: ${String(cause)}`)),
      security: readClientConfig(join(folder, "admin.properties"), {}, []),
    });
    for (const node of this.cluster.nodes) node.configure({ ...nodeSettingsFor(node.host, secrets), ...SHORT_PERIODS });
  }

  static async create(options: SiteOptions): Promise<Site> {
    return new Site(options, await writeSecrets(options.folder, Site.hosts));
  }

  async start(): Promise<void> {
    await this.cluster.prepare();
    for (const { id, host } of this.cluster.nodes) {
      const [program = "", ...rest] = nodeSpace(id);
      const relay = [process.execPath, join(__dirname, "relay.js"), host, String(this.options.roundTripMs)];
      // The relays end with the run's PID namespace.
      spawn(program, [...rest, ...relay], { stdio: "inherit" }).on("exit", (code, signal) =>
        this.options.onError(`the relay of node ${id} ended with ${code ?? signal}`),
      );
    }
    await this.serve();
  }

  async serve(): Promise<void> {
    await Promise.all(this.cluster.nodes.map((node) => node.serve()));
  }

  /** From their next start, the nodes use the default retention and expiry, so that their state stops changing. */
  useDefaultPeriods(): void {
    for (const node of this.cluster.nodes) node.configure(nodeSettingsFor(node.host, this.secrets));
  }

  /** Kills the nodes, and returns the differences between their logs. Clients have read only the leaders' logs. */
  async compareReplicas(): Promise<readonly string[]> {
    const { nodes } = this.cluster;
    await Promise.all(nodes.map((node) => node.kill()));
    const names = new Set(nodes.flatMap(({ dataDirectory }) => readdirSync(dataDirectory)));
    const partitions = [...names].filter((name) => /^(history|orders|invoices|jobs|events|uploads)-\d+$/.test(name));
    const disks = new Map(nodes.map(({ id, dataDirectory }) => [id, dataDirectory]));
    const { compared, differences } = compareReplicas(disks, partitions, (name) => !name.startsWith("history"));
    const isComplete = compared > 0 && compared === partitions.length * nodes.length;
    return isComplete ? differences : [`${partitions.length} partitions have only ${compared} replicas on the disks`];
  }

  /** The nodes must be stopped. */
  async replaceAllDisks(): Promise<void> {
    for (const { disk } of this.cluster.nodes) await disk.wipe();
    await this.serve();
  }

  /** Runs a command as the administrator. @throws unless it exits with code 0 */
  async kontiki(...words: readonly string[]): Promise<void> {
    const { folder } = this.options;
    const bootstrap = Site.hosts.map((host) => `${host}:${PORT}`).join(",");
    const connection = ["--bootstrap", bootstrap, "--command-config", join(folder, "admin.properties")];
    const log = (output: unknown) =>
      appendFileSync(
        join(folder, "commands.log"),
        `${new Date().toISOString()} ${words.join(" ")}\n${String(output)}\n`,
      );
    try {
      log(await command(process.execPath, [MAIN, ...words, ...connection]));
    } catch (error) {
      log(error);
      throw error;
    }
  }
}
