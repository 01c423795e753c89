/** A metadata log without a quorum: every decision is replayed immediately. */
import { nodeId, uuid, type NodeId } from "../../../src/platform/base/branded-id-types.js";
import {
  decideRegister,
  fenceBlock,
  resumeInterrupted,
  REGISTER_START,
  stopBlock,
  unfenceBlock,
  type RegisterAt,
  type Registering,
} from "../../../src/controller/coordination/decide/broker-lifecycle-records.js";
import type { ControllerBuild, DecideContext, Decision } from "../../../src/controller/coordination/decide/context.js";
import { START, type Cursor } from "../../../src/controller/coordination/decide/partition-change.js";
import { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import type { ConfiguredDefaults } from "../../../src/controller/metadata/image-interfaces.js";
import {
  decodeBatch,
  encodeBatch,
  FEATURE_LEVEL,
  type MetadataRecord,
} from "../../../src/controller/metadata/records.js";
import { replay } from "../../../src/controller/metadata/replay.js";

export class Model {
  image = ClusterImage.empty;
  draws = 1;
  /** The number of partitions per block. */
  limit = 2_000;
  controllers: readonly ControllerBuild[] = [];
  /** The brokers whose heartbeats do not reach the controller. */
  readonly unheard = new Set<number>();
  #uuids = 0;
  readonly context: DecideContext;

  /** @param level the feature level that the cluster was bootstrapped with */
  constructor(settings: Readonly<Record<string, string>> = {}, level = FEATURE_LEVEL) {
    const setting = (name: string): string | null =>
      settings[name] ??
      ({ "num.partitions": "1", "default.replication.factor": "1" } as Record<string, string>)[name] ??
      null;
    this.context = {
      defaults: { brokerId: null, given: (name) => settings[name] ?? null },
      setting,
      below: (end) => this.below(end),
      uuid: () => uuid(`t${String(this.#uuids++).padStart(21, "0")}`),
      controllers: () => this.controllers,
      isHeard: (id) => !this.unheard.has(id),
    };
    this.commit([
      { kind: "cluster", clusterId: "c" },
      { kind: "feature-level", level },
    ]);
  }

  below(end: number): number {
    this.draws = (this.draws * 48_271) % 2_147_483_647;
    return this.draws % end;
  }

  /** Round-trips the records through the codec, as the real log does. */
  commit(records: readonly MetadataRecord[]): void {
    if (records.length > 0)
      this.image = replay(this.image, decodeBatch(encodeBatch(records, this.image)), this.image.position + 1n);
  }

  do<Reply>(decision: Decision<Reply>): Reply {
    this.commit(decision.records);
    return decision.reply;
  }

  registering(
    id: number,
    options: {
      readonly disk?: number;
      readonly rack?: string;
      readonly incarnation?: number;
      readonly lost?: Registering["lost"];
      readonly cordoned?: boolean;
      /** How long the broker may be silent before its leaderships move to other brokers. */
      readonly patienceMs?: number;
      /** The newest feature level that the broker's build supports. */
      readonly reads?: number;
      readonly previousBrokerEpoch?: bigint;
      /** Null for a broker on 0.6.0, which does not report its file. */
      readonly configured?: ConfiguredDefaults | null;
    } = {},
  ): Registering {
    return {
      nodeId: nodeId(id),
      incarnation: uuid(`i${String(options.incarnation ?? this.#uuids++).padStart(21, "0")}`),
      directories: [directory(id, options.disk ?? 0)],
      listeners: [],
      nodePort: { host: "h", port: 1 },
      rack: options.rack ?? null,
      cordoned: options.cordoned === true,
      previousBrokerEpoch: options.previousBrokerEpoch ?? -1n,
      cleanShutdown: false,
      clusterId: "c",
      features: {
        min: 1,
        max: options.reads ?? FEATURE_LEVEL,
        acceptsIsr: true,
        ...(options.configured !== null && { configured: options.configured ?? {} }),
      },
      lost: options.lost ?? [],
      ...(options.patienceMs === undefined ? {} : { patienceMs: options.patienceMs }),
    };
  }

  register(id: number, options: Parameters<Model["registering"]>[1] = {}) {
    const ask = this.registering(id, options);
    for (let at: RegisterAt = REGISTER_START; ;) {
      const reply = this.do(decideRegister(this.image, ask, "secret", at, this.limit, this.context));
      if (!reply.ok || reply.again === null) return reply;
      at = reply.again;
    }
  }

  /** Applies `step` to all partitions, and stops early after `blocks` blocks. @returns whether the scan completed */
  walk(step: typeof fenceBlock, id: number, blocks = Infinity): boolean {
    let from: Cursor | null = START;
    for (let i = 0; from !== null; i++) {
      if (i === blocks) return false;
      const turn = { from, limit: this.limit };
      const block: ReturnType<typeof fenceBlock> = step(this.image, nodeId(id), turn, this.context);
      this.commit(block.records);
      from = block.next;
    }
    return true;
  }

  unfence(id: number): void {
    this.walk(unfenceBlock, id);
  }

  fence(id: number): void {
    this.walk(fenceBlock, id);
  }

  stop(id: number): void {
    this.walk(stopBlock, id);
  }

  /** Resumes interrupted operations, as a new controller does at startup. */
  mend(): void {
    for (const broker of this.image.brokers()) this.walk(resumeInterrupted, broker.id);
  }

  up(...ids: readonly number[]): void {
    for (const id of ids) {
      this.register(id);
      this.unfence(id);
    }
  }
}

export function directory(id: number, disk: number) {
  return uuid(`d${String(id * 100 + disk).padStart(21, "0")}`);
}

export function ids(...numbers: readonly number[]): NodeId[] {
  return numbers.map(nodeId);
}
