/** A stopped Kafka on simulated machines, takeovers of it, and the nodes that start afterwards. */
import { expect } from "vitest";
import { ClusterClient } from "../../../../src/client/cluster/cluster-client.js";
import { KafkaClient } from "../../../../src/client/cluster/kafka-client.js";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import type { DiskImage } from "../../../../src/testing/sim-host/disk-image.js";
import type { Machine } from "../../../../src/testing/sim-host/machine.js";
import type { SimWorld } from "../../../../src/testing/sim-host/sim-world.js";
import { BROKER_PORT, CONTROLLER_PORT, DATA, SimNode } from "../../../../src/testing/simulator/cluster/node.js";
import { fetchRecords } from "../../../../src/tools/records/fetch-records.js";
import type { TakeoverOptions } from "../../../../src/tools/takeover/steps/options.js";
import { takeOver, type TakeoverOutcome } from "../../../../src/tools/takeover/take-over.js";
import { TakeoverRejected, type TakeoverSetup } from "../../../../src/tools/takeover/types.js";
import { LiveStage } from "../../../testing/sim-host/live-stage.js";
import { CLUSTER_ID, TOPIC, TOPIC_ID, valueAt, writeKafka, type KafkaNode } from "./stopped-kafka.js";

export interface Shape {
  readonly voters: readonly number[];
  readonly brokers: readonly number[];
  /** The replicas of each partition. */
  readonly replicas: readonly (readonly number[])[];
  readonly folders?: number;
  /** Kontiki's directory is next to Kafka's, as with the Helm chart, instead of inside it. */
  readonly isBeside?: boolean;
}

export const ONE: Shape = { voters: [1], brokers: [1], replicas: [[1], [1]], folders: 2 };
export const THREE: Shape = {
  voters: [1, 2, 3],
  brokers: [1, 2, 3],
  replicas: [
    [1, 2, 3],
    [3, 2],
  ],
};
/** Dedicated controllers and separate brokers. */
export const APART: Shape = { voters: [1, 2, 3], brokers: [4, 5], replicas: [[4, 5], [5]], isBeside: true };

/** One process that runs the takeover. */
export interface Run {
  readonly world: SimWorld;
  /** Null while the process runs. A list holds the error codes of a rejected takeover. */
  result: TakeoverOutcome["did"] | readonly string[] | null;
  said: string;
}

export interface RunOptions extends Partial<Pick<TakeoverOptions, "build" | "acceptLoss">> {
  readonly without?: readonly number[];
  readonly machine?: string;
  readonly port?: null;
}

export class TakeoverStage extends LiveStage {
  readonly ids: readonly number[];
  readonly nodes = new Map<number, SimNode>();
  #records = 3;
  readonly #files = new Map<number, string>();
  readonly #runs = new Map<string, Run>();

  constructor(
    readonly shape: Shape,
    seed = 1,
  ) {
    super(seed);
    this.ids = [...new Set([...shape.voters, ...shape.brokers])];
    for (const id of this.ids) this.writeKafka(id);
  }

  override describe(): readonly string[] {
    return [...this.#runs].map(([name, { result, said }]) => `${name}: ${String(result)}: ${said}`);
  }

  machine(id: number): Machine {
    return this.sim.machine(`n${id}`);
  }

  writeKafka(id: number, more: Partial<KafkaNode> = {}, machine = this.machine(id)): void {
    const folders = this.#folders().map(({ from }) => from);
    writeKafka(machine, { id, folders, replicas: this.shape.replicas, records: this.#records, ...more });
    this.#files.set(id, this.#kafkaFiles(id));
  }

  /** Kafka appends one more record to each partition. */
  runKafkaAgain(): void {
    this.#records++;
    for (const id of this.ids) this.writeKafka(id);
  }

  async removeKafkaFile(id: number, path: string): Promise<void> {
    const { disk, halt } = this.sim.world(`n${id}`);
    await disk.unlink(`${DATA}/kafka0/${path}`);
    halt("removed");
    this.machine(id).crash();
    this.#files.set(id, this.#kafkaFiles(id));
  }

  /** @param disks in the order of `ids` */
  load(disks: readonly DiskImage[]): void {
    for (const [index, id] of this.ids.entries()) {
      this.machine(id).disk.load(disks[index]!);
      this.#files.set(id, this.#kafkaFiles(id));
    }
  }

  wipe(id: number): void {
    this.machine(id).crash();
    this.machine(id).disk.wipe();
    this.#files.delete(id);
  }

  /** Puts the node into the state that `kontiki takeover undo` leaves. */
  async undo(id: number): Promise<void> {
    this.machine(id).crash();
    const { disk, halt } = this.sim.world(`n${id}`);
    for (const { from, into } of this.#folders())
      for (const path of [into, `${from}/kontiki`]) await disk.removeTree(path);
    halt("undone");
  }

  /** The paths that do not belong to Kafka. */
  ownPaths(id: number): readonly string[] {
    const { files, folders } = this.machine(id).disk.image();
    return [...folders, ...files.map(({ path }) => path)].filter(isOurs);
  }

  setup(id: number): TakeoverSetup {
    const folders = this.#folders();
    const roles = this.#roles(id);
    const [metadata] = folders as [TakeoverSetup["metadata"]];
    const voters = this.shape.voters.map((voter) => ({ id: nodeId(voter), host: `n${voter}`, port: CONTROLLER_PORT }));
    const kafkaSettings = this.#settings(id, "from");
    const origin = "kraft";
    return {
      nodeId: nodeId(id),
      origin,
      roles,
      kafkaSettings,
      folders: roles.broker ? folders : [],
      metadata,
      voters,
      overlay: {},
    };
  }

  options(id: number, { without = [], build = "1.0.0", acceptLoss = [] }: RunOptions = {}): TakeoverOptions {
    return { without: without.map(nodeId), build, acceptLoss, nodeSettings: this.#settings(id, "into") };
  }

  /** The process exits when the takeover ends, as the command does. */
  run(id: number, options: RunOptions = {}): Run {
    const name = options.machine ?? `n${id}`;
    const { port = CONTROLLER_PORT } = options;
    const world = this.sim.machine(name).start({ rpcPort: port }).world({ role: "takeover", root: DATA });
    const run: Run = { world, result: null, said: "" };
    const work = async () => {
      try {
        const onWaiting = (text: string) => (run.said = text);
        const { did, notes } = await takeOver(world, this.setup(id), { ...this.options(id, options), onWaiting });
        [run.result, run.said] = [did, notes.join("\n")];
      } catch (error) {
        if (!(error instanceof TakeoverRejected)) throw error;
        [run.result, run.said] = [error.refusals.map(({ code }) => code), error.message];
      }
      world.halt("done");
    };
    world.clock.soon(() => world.own(work(), "the takeover"));
    this.#runs.set(name, run);
    return run;
  }

  async results(...runs: readonly Run[]): Promise<readonly Run["result"][]> {
    await this.until("the takeovers have ended", () => runs.every(({ world }) => world.halted));
    expect(this.faults).toEqual([]);
    return runs.map(({ result }) => result);
  }

  takeOver(ids = this.ids, options: RunOptions = {}): Promise<readonly Run["result"][]> {
    return this.results(...ids.map((id) => this.run(id, options)));
  }

  start(...ids: readonly number[]): void {
    for (const id of ids) {
      const node = new SimNode(id, this.machine(id), new Map(Object.entries(this.#settings(id, "into"))));
      this.nodes.set(id, node);
      node.start();
    }
  }

  /** Checks that all running replicas are in sync, a client can read every record, and Kafka's files are unchanged. */
  async expectServed(): Promise<void> {
    const { replicas, brokers, voters } = this.shape;
    const up = [...this.nodes.values()].filter(({ isUp }) => isUp);
    const runs = (id: number) => up.some((node) => node.id === id);
    const leader = await this.until("all replicas are in sync", () => {
      const roles = up.flatMap(({ current }) => current?.controller ?? []);
      const leading = roles.find(({ quorum }) => quorum.status().role === "leader");
      const topic = leading?.inspect().image.topic(TOPIC);
      const isInSync = (ids: readonly number[], p: number) => {
        const { leader = null, isr = [] } = topic?.partition(p) ?? {};
        return leader !== null && isr.length === ids.filter(runs).length;
      };
      const areReady = up.every(({ id, isReady }) => isReady || !brokers.includes(id));
      return areReady && replicas.every(isInSync) && leading;
    });
    expect(leader.inspect().image.clusterId).toBe(CLUSTER_ID);
    expect(leader.inspect().image.configured("user")).toContain("alice");
    expect(new Set(leader.quorum.voters().map(({ id }) => id))).toEqual(new Set(voters));

    const world = this.sim.world("client");
    const addresses = brokers.filter(runs).map((id) => ({ host: `n${id}`, port: BROKER_PORT }));
    const cluster = new ClusterClient(await KafkaClient.connect(world, addresses, 10_000));
    for (const partition of replicas.keys()) {
      const range = { topic: TOPIC, topicId: TOPIC_ID, partition, from: 0, end: 100 };
      const read: string[] = [];
      const fetchMore = async () => {
        const fetch = (client: KafkaClient) => fetchRecords(client, [{ ...range, from: read.length }], false);
        const [fetched] = await cluster.atLeader(range, fetch);
        if (fetched?.error instanceof Error) throw fetched.error;
        for (const { records } of fetched?.batches ?? [])
          read.push(...records.map(({ value }) => Buffer.from(value ?? []).toString()));
      };
      for (let i = 0; i < 10 && read.length < this.#records; i++) await cluster.withRetries(range, fetchMore);
      expect(read).toEqual(Array.from({ length: this.#records }, (_, offset) => valueAt(partition, offset)));
    }
    world.halt("has read");
    this.expectKafkaUnchanged();
  }

  expectKafkaUnchanged(): void {
    for (const [id, files] of this.#files) expect(this.#kafkaFiles(id), `node ${id}`).toBe(files);
    expect(this.faults).toEqual([]);
  }

  #kafkaFiles(id: number): string {
    const { files } = this.machine(id).disk.image();
    const lines = files.filter(({ path }) => !isOurs(path));
    return lines
      .map(({ path, bytes }) => `${path} ${Buffer.from(bytes).toString("base64")}`)
      .sort()
      .join("\n");
  }

  #folders(): TakeoverSetup["folders"] {
    const { folders = 1, isBeside = false } = this.shape;
    return Array.from({ length: folders }, (_, i) => ({
      from: `${DATA}/kafka${i}`,
      into: isBeside ? `${DATA}/kontiki${i}` : `${DATA}/kafka${i}/kontiki`,
    }));
  }

  /** A node that is not listed in the shape is a broker. */
  #roles(id: number): TakeoverSetup["roles"] {
    const controller = this.shape.voters.includes(id);
    return { controller, broker: !controller || this.shape.brokers.includes(id) };
  }

  #settings(id: number, whose: "from" | "into"): Record<string, string> {
    const { broker, controller } = this.#roles(id);
    const each = (ofBroker: string, ofController: string) =>
      [...(broker ? [ofBroker] : []), ...(controller ? [ofController] : [])].join(",");
    return {
      "node.id": String(id),
      "process.roles": each("broker", "controller"),
      "controller.listener.names": "CONTROLLER",
      "controller.quorum.voters": this.shape.voters.map((voter) => `${voter}@n${voter}:${CONTROLLER_PORT}`).join(","),
      listeners: each(`PLAINTEXT://n${id}:${BROKER_PORT}`, `CONTROLLER://n${id}:${CONTROLLER_PORT}`),
      "log.dirs": this.#folders()
        .map((folder) => folder[whose])
        .join(","),
      "log.retention.hours": "-1",
      "min.insync.replicas": "1",
    };
  }
}

function isOurs(path: string): boolean {
  return path.includes("/kontiki");
}

/** Ends the simulation afterwards. */
export async function onStage(shape: Shape, play: (stage: TakeoverStage) => Promise<void>, seed = 1): Promise<void> {
  const stage = new TakeoverStage(shape, seed);
  try {
    await play(stage);
  } finally {
    await stage.end();
  }
}
