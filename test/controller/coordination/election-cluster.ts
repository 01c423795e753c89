/** A topic in a metadata log without a quorum, and the steps by which its brokers fail and return. */
import { expect } from "vitest";
import type { AdminCommand } from "../../../src/controller/coordination/admin-command-types.js";
import type { CrashReport } from "../../../src/controller/coordination/broker-facing-interface.js";
import {
  decideRegister,
  REGISTER_START,
  type RegisterAt,
  type Registering,
  type RegisterReply,
} from "../../../src/controller/coordination/decide/broker-lifecycle-records.js";
import { compareLogs, type ReportedEnd } from "../../../src/controller/coordination/decide/compare-logs.js";
import { decideAdmin } from "../../../src/controller/coordination/decide/dispatch-admin-command.js";
import { decideIsr } from "../../../src/controller/coordination/decide/isr.js";
import { topicRules } from "../../../src/controller/coordination/decide/partition-change.js";
import type { PartitionImage } from "../../../src/controller/metadata/image-interfaces.js";
import { checkImage } from "../../../src/controller/metadata/image-invariants.js";
import { standingOf } from "../../../src/controller/metadata/replica-standing.js";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { directory, ids, Model } from "./model.js";

export type Ends = {
  readonly [broker: number]: readonly [lastEpoch: number, end: number, more?: Partial<ReportedEnd>];
};

/** A topic on brokers 1, 2 and 3, led by broker 1. */
export class Cluster extends Model {
  constructor(minIsr = 2, partitions = 1, brokers = ids(1, 2, 3)) {
    super({ "min.insync.replicas": String(minIsr) });
    this.up(1, 2, 3, 4);
    const assignments = Array.from({ length: partitions }, (_, partition) => ({ partition, brokers }));
    const topics = [{ name: "t", configs: [], partitions: -1, replicationFactor: -1, assignments }];
    this.admin({ kind: "create-topics", topics, validateOnly: false });
  }

  get p(): PartitionImage {
    return this.at(0);
  }

  get standings(): string {
    return this.p.replicas.map((id) => standingOf(this.p, id)).join(" ");
  }

  at(index: number): PartitionImage {
    checkImage(this.image);
    const p = this.image.topic("t")?.partition(index);
    if (p == null) throw new Error("the partition exists");
    return p;
  }

  admin(command: AdminCommand): void {
    expect(this.do(decideAdmin(this.image, command, this.context)).results).toMatchObject([{ error: "NONE" }]);
  }

  set(name: string, value: string): void {
    const resources = [{ type: "topic", name: "t", operations: [{ name, op: "set", value }] }] as const;
    this.admin({ kind: "incremental-alter-configs", resources, validateOnly: false });
  }

  unregister(id: number): void {
    this.admin({ kind: "unregister-broker", broker: nodeId(id) });
  }

  /** The broker registers, and is unfenced. */
  restart(id: number, facts: Partial<Registering> = {}): void {
    const ask = { ...this.registering(id), ...facts };
    for (let at: RegisterAt | null = REGISTER_START; at !== null;) {
      const reply: RegisterReply = this.do(decideRegister(this.image, ask, "secret", at, this.limit, this.context));
      if (!reply.ok) throw new Error(reply.message);
      at = reply.again;
    }
    this.unheard.delete(id);
    this.unfence(id);
  }

  crash(id: number, discarded: CrashReport["discarded"] = []): void {
    this.restart(id, { crash: { discarded } });
  }

  /** The broker returns from a clean shutdown in this epoch. */
  restartFrom(id: number, epoch: bigint): void {
    this.restart(id, { cleanShutdowns: [{ directory: directory(id, 0), epoch }] });
  }

  lose(id: number, more: { isMissing?: true } = {}): void {
    this.restart(id, { lost: [{ topicId: this.p.topicId, partition: 0, ...more }] });
  }

  /** The leader proposes this ISR. */
  propose(...members: number[]): void {
    const isr = ids(...members).map((id) => ({ id, brokerEpoch: this.image.broker(id)?.epoch ?? -1n }));
    const ask = { ...this.p, partition: 0, isr, recovered: true };
    this.do(decideIsr(this.image, this.p.leader ?? nodeId(0), [ask], this.context));
  }

  /** Commits the election, if there is one. @returns the leader, the log start that it must adopt, or the wait */
  compare(ends: Ends, reportedIn = this.image): string {
    const { p } = this;
    const reports = Object.entries(ends).map(([key, [lastEpoch, end, more]]) => {
      const id = nodeId(Number(key));
      const brokerEpoch = reportedIn.broker(id)?.epoch ?? -1n;
      return [id, { brokerEpoch, leaderEpoch: p.leaderEpoch, lastEpoch, end, ...more }] as const;
    });
    const verdict = compareLogs(this.image, p, new Map(reports), topicRules(this.image, "t", this.context));
    if (verdict.is === "waiting")
      return verdict.raise === undefined
        ? `${verdict.wait.why}: ${verdict.wait.awaited.join(" ")}`
        : `${verdict.raise.id} adopts ${verdict.raise.start}`;
    this.commit([{ kind: "partitions-changed", topicId: p.topicId, rows: [verdict.row] }]);
    return `${this.p.leader}`;
  }
}
