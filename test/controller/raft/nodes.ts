/** Complete quorum members in simulated time, each on its own machine. */
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { startQuorum } from "../../../src/controller/raft/quorum-implementation.js";
import type { Leadership, Quorum, QuorumConfig, StateMachine } from "../../../src/controller/raft/quorum-interfaces.js";
import type { Machine } from "../../../src/testing/sim-host/machine.js";
import type { SimWorld } from "../../../src/testing/sim-host/sim-world.js";
import { LiveStage } from "../../testing/sim-host/live-stage.js";

/** Stores the data entries as text. */
export class TextMachine implements StateMachine {
  texts: string[] = [];
  /** The log index at which each text was applied. */
  readonly places = new Map<string, number>();
  index = 0;
  leaderships: Leadership[] = [];
  restores = 0;

  apply(entry: Parameters<StateMachine["apply"]>[0]): void {
    if (entry.index !== this.index + 1) throw new Error(`applied ${entry.index} after ${this.index}`);
    this.index = entry.index;
    if (entry.kind === "data") {
      const text = Buffer.from(entry.payload).toString();
      this.texts.push(text);
      this.places.set(text, entry.index);
    } else if (entry.payload.length > 0) throw new Error("no payload but of data");
  }

  /** Not a generator, because a generator would read the texts only when its first block is requested. */
  snapshot(): IterableIterator<Uint8Array> {
    const blocks: Uint8Array[] = [];
    for (let i = 0; i < this.texts.length; i += 10)
      blocks.push(Buffer.from(JSON.stringify(this.texts.slice(i, i + 10))));
    return blocks.values();
  }

  async restore(point: { readonly index: number }, blocks: AsyncIterable<Uint8Array>): Promise<void> {
    this.restores++;
    this.texts = [];
    for await (const block of blocks) this.texts.push(...(JSON.parse(Buffer.from(block).toString()) as string[]));
    this.index = point.index;
  }

  leadership(change: Leadership): void {
    this.leaderships.push(change);
  }
}

export interface TestNode {
  readonly id: number;
  readonly host: Machine;
  world: SimWorld;
  machine: TextMachine;
  quorum: Quorum;
  up: boolean;
}

export const PORT = 9093;
/** The quorum directory on a node's disk. */
export const FOLDER = "/data/quorum";

export class Nodes extends LiveStage {
  readonly nodes: TestNode[] = [];

  static async start(count: number, options: Partial<QuorumConfig> = {}, seed = 1): Promise<Nodes> {
    const all = Nodes.make(count, seed);
    for (const node of all.nodes) await all.boot(node, options);
    return all;
  }

  /** Creates the nodes with their addresses, without starting them. */
  static make(count: number, seed = 1): Nodes {
    const all = new Nodes(seed);
    // the other fields are set at boot
    for (let id = 1; id <= count; id++) all.nodes.push({ id, host: all.sim.machine(`n${id}`), up: false } as TestNode);
    return all;
  }

  get peers() {
    return this.nodes.map((node) => ({ id: nodeId(node.id), host: node.host.name, port: PORT }));
  }

  async boot(node: TestNode, options: Partial<QuorumConfig> = {}): Promise<void> {
    node.world = node.host.start({ rpcPort: PORT }).world({ role: "controller" });
    node.machine = new TextMachine();
    node.quorum = await startQuorum(
      node.world,
      { nodeId: nodeId(node.id), directory: "quorum", peers: this.peers, electionMs: 300, heartbeatMs: 50, ...options },
      node.machine,
    );
    node.up = true;
  }

  /** Modifies a file of a stopped node. */
  change(node: TestNode, path: string, change: (bytes: Buffer) => Buffer | void): void {
    const bytes = Buffer.from(node.host.disk.cached(path) ?? []);
    node.host.disk.replaceFile(path, change(bytes) ?? bytes);
  }

  /** Gives a stopped node the unmodified disk of another node. */
  moveDisk(from: TestNode, to: TestNode): void {
    to.host.disk.wipe();
    for (const { path, file } of from.host.disk.tree.files()) to.host.disk.replaceFile(path, file.bytes());
  }

  /** Simulates kill -9: the port refuses connections from now on. */
  kill(node: TestNode): void {
    node.up = false;
    node.host.crash();
  }

  async stop(node: TestNode): Promise<void> {
    await node.quorum.close();
    this.kill(node);
  }

  get up(): TestNode[] {
    return this.nodes.filter((node) => node.up);
  }

  leader(): TestNode | null {
    return this.up.find((node) => node.machine.leaderships.at(-1)?.ready === true) ?? null;
  }

  override describe(): readonly string[] {
    return this.up.map((node) => JSON.stringify(node.quorum.inspect()));
  }

  /** Retries the proposal until it is committed and applied on all running nodes. */
  async commit(text: string): Promise<void> {
    await this.until(`${text} is proposed`, () => this.leader()?.quorum.propose(Buffer.from(text)).ok);
    await this.until(`${text} is applied`, () => this.up.every((node) => node.machine.texts.includes(text)));
  }
}
