/**
 * An admin client that repeatedly creates, alters and deletes topics under the same few names, and writes and reads a
 * few records in them. It also deletes records from one permanent topic, and triggers preferred leader elections.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { errorName } from "../../../protocol/wire/errors.js";
import { FetchRequest, FetchResponse } from "../../../protocol/wire/messages/01-fetch.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../protocol/wire/messages/19-create-topics.js";
import { DeleteTopicsRequest, DeleteTopicsResponse } from "../../../protocol/wire/messages/20-delete-topics.js";
import { DeleteRecordsRequest, DeleteRecordsResponse } from "../../../protocol/wire/messages/21-delete-records.js";
import {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from "../../../protocol/wire/messages/37-create-partitions.js";
import { ElectLeadersRequest, ElectLeadersResponse } from "../../../protocol/wire/messages/43-elect-leaders.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../../protocol/wire/messages/44-incremental-alter-configs.js";
import type { Message } from "../../../protocol/wire/message.js";
import { buildBatch } from "../../../protocol/records/build-batch.js";
import type { AdminOp, AdminWork, Writer } from "../oracle/client-operation-history.js";
import type { Partition } from "../oracle/client-operation-types.js";
import type { ClientPlan } from "../plan/plan-schema.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";
import { outcomeIn } from "./broker-link.js";
import { listOffset } from "./list-offset.js";
import { recordsOf } from "./payload.js";
import { nextAttempt, produce } from "./single-produce-attempt.js";
import { readAll } from "./decode-fetched-records.js";
import { NEWEST } from "./request-building-helpers.js";

interface Own {
  readonly id: Uuid;
  partitions: number;
}

const ASK_MS = 8_000;
const NAMES = 3;
const PARTITIONS_MAX = 6;
const BATCH = 5;
/** The most records that a client with `trims` leaves in a partition. */
const KEPT_MAX = 12;
const RECORD_BYTES = 60;
const TOPIC = 2; // Kafka's config resource type

/** The names that an admin gives its topics; the last one is never deleted. */
export function adminTopics(name: string): readonly string[] {
  return [...Array.from({ length: NAMES }, (_, i) => `${name}-x${i + 1}`), `${name}-trim`];
}

export class TopicAdmin implements Actor {
  readonly #view: MetadataCache;
  readonly #writer: Writer;
  readonly #own = new Map<string, Own>();
  /**
   * The ids of the topics that this client has deleted. A broker with stale metadata may still return such an id for a
   * name that has been reused.
   */
  readonly #deleted = new Set<string>();
  readonly #names: readonly string[];
  readonly #last = new Map<Partition, number>();
  /** The pairs of broker id and partition number for which the broker has acknowledged a write. */
  readonly #acknowledged = new Set<string>();
  #open: AdminOp | null = null;
  /** A description of the current operation, or null between operations. */
  pending: string | null = null;

  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"admin">,
  ) {
    this.#names = plan.trims ?? adminTopics(plan.name);
    this.#view = new MetadataCache(body, this.#names);
    this.#writer = body.context.writer(body.name, { idempotent: false, perBatch: BATCH });
  }

  async run(): Promise<void> {
    const { world, draws, context } = this.body;
    for (;;) {
      await world.clock.sleep(draws.around(this.plan.everyMs, this.plan.everyMs * 8));
      if (context.stopping) return;
      this.pending = "an operation";
      await this.#act();
      this.pending = null;
    }
  }

  died(): void {
    const { context } = this.body;
    if (this.#open !== null) context.endAdmin(this.#open, "info", "its client died");
    for (const write of this.#writer.writes) context.endWrite(write, "info", "its writer died");
  }

  async #act(): Promise<void> {
    const { draws } = this.body;
    await this.#view.refresh();
    if (this.plan.trims !== undefined) return this.#trimNearEnd(draws.pick(this.plan.trims));
    for (const name of this.#names) {
      const seen = this.#view.metadata.topic(name);
      if (seen !== null && !this.#deleted.has(seen.id) && !this.#own.has(name))
        this.#own.set(name, { id: seen.id, partitions: seen.partitions.length });
    }
    const trim = this.#names[NAMES] ?? "";
    const name = draws.chance(0.3) ? trim : draws.pick(this.#names);
    const own = this.#own.get(name);
    if (own === undefined) return this.#create(name);
    const what = draws.pick(["write", "write", "read", "change", "change"] as const);
    if (what === "write") return this.#write(name);
    if (what === "read") return this.#read(name);
    if (name === trim) return draws.chance(0.7) ? this.#trim(name) : this.#elect(name);
    const change = draws.pick(["delete", "delete", "grow", "alter", "elect"] as const);
    if (change === "delete") return this.#delete(name, own);
    if (change === "grow") return this.#grow(name, own);
    if (change === "alter") return this.#alter(name, own);
    return this.#elect(name);
  }

  // ---- topics

  /**
   * Sends an admin request to `node`, or to any broker.
   * @param codeOf extracts the operation's error code from the response
   */
  async #ask<Q, QIn, R, RIn>(
    work: AdminWork,
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    version: number,
    value: QIn,
    codeOf: (body: R) => number | undefined,
    node: number | null = null,
  ): Promise<string> {
    const { context, client } = this.body;
    const link = node === null ? await this.#view.any() : await this.#view.live(node);
    if (link === null) return "not connected";
    const op = context.invokeAdmin(client, work);
    this.#open = op;
    const reply = await link.ask(request, response, version, value, ASK_MS + 2_000);
    this.#open = null;
    const code = reply.ok ? codeOf(reply.body) : undefined;
    const { outcome, why } = outcomeIn(reply, "admin", code);
    context.endAdmin(op, outcome, why);
    return code === undefined ? "unknown" : errorName(code);
  }

  async #create(name: string): Promise<void> {
    const { draws, context } = this.body;
    const partitions = 1 + draws.below(3);
    const replicationFactor = Math.min(3, context.nodes.length);
    const work: AdminWork = { kind: "create", topic: name, topicId: "", partitions };
    const configs = Object.entries(this.plan.configs ?? {}).map(([key, value]) => ({ name: key, value }));
    await this.#ask(
      work,
      CreateTopicsRequest,
      CreateTopicsResponse,
      7,
      {
        topics: [{ name, numPartitions: partitions, replicationFactor, assignments: [], configs }],
        timeoutMs: ASK_MS,
        validateOnly: false,
      },
      (body) => {
        const found = body.topics[0];
        if (found?.errorCode === 0) {
          work.topicId = found.topicId;
          this.#own.set(name, { id: found.topicId, partitions });
        }
        return found?.errorCode;
      },
    );
  }

  async #delete(name: string, own: Own): Promise<void> {
    const { id: topicId } = own;
    const byId = this.body.draws.chance(0.5);
    this.#own.delete(name);
    // A deletion by name may hit a topic with a different id than the known one, so the history records `byName`.
    const work: AdminWork = { kind: "delete", topic: name, topicId, byName: !byId };
    const error = await this.#ask(
      work,
      DeleteTopicsRequest,
      DeleteTopicsResponse,
      byId ? 6 : 5,
      byId ? { topics: [{ name: null, topicId }], timeoutMs: ASK_MS } : { topicNames: [name], timeoutMs: ASK_MS },
      (body) => body.responses[0]?.errorCode,
    );
    if (error === "NONE") this.#deleted.add(topicId);
    this.#view.metadata.forget(name);
  }

  async #grow(name: string, own: Own): Promise<void> {
    const count = own.partitions + 1;
    if (count > PARTITIONS_MAX) return;
    const error = await this.#ask(
      { kind: "grow", topic: name, topicId: own.id, partitions: count },
      CreatePartitionsRequest,
      CreatePartitionsResponse,
      3,
      { topics: [{ name, count, assignments: null }], timeoutMs: ASK_MS, validateOnly: false },
      (body) => body.results[0]?.errorCode,
    );
    if (error === "NONE") own.partitions = count;
    else if (error !== "not connected") this.#own.delete(name); // the topic has to be looked up again
  }

  async #alter(name: string, own: Own): Promise<void> {
    const { draws } = this.body;
    const [setting, value] =
      this.plan.configs?.["remote.log.delete.on.disable"] === "true"
        ? ["remote.storage.enable", String(draws.chance(0.5))]
        : ["segment.ms", String(600_000 + draws.below(1_000))];
    await this.#ask(
      { kind: "alter", topic: name, topicId: own.id, setting, value },
      IncrementalAlterConfigsRequest,
      IncrementalAlterConfigsResponse,
      1,
      {
        resources: [
          { resourceType: TOPIC, resourceName: name, configs: [{ name: setting, configOperation: 0, value }] },
        ],
        validateOnly: false,
      },
      (body) => body.responses[0]?.errorCode,
    );
  }

  async #elect(name: string): Promise<void> {
    const partitions = this.#view.partitions(name).map(({ index }) => index);
    if (partitions.length === 0) return;
    await this.#ask(
      { kind: "elect", topic: name },
      ElectLeadersRequest,
      ElectLeadersResponse,
      2,
      { electionType: 0, topicPartitions: [{ topic: name, partitions }], timeoutMs: ASK_MS },
      (body) => (body.errorCode !== 0 ? body.errorCode : body.replicaElectionResults[0]?.partitionResult[0]?.errorCode),
    );
  }

  // ---- records

  #pick(name: string): { readonly partition: Partition; readonly node: number; readonly epoch: number } | null {
    const partitions = this.#view.partitions(name);
    if (partitions.length === 0) return null;
    const partition = this.body.draws.pick(partitions);
    const leader = this.#view.leader(partition);
    return leader === null ? null : { partition, node: leader.id, epoch: leader.epoch };
  }

  async #write(name: string): Promise<void> {
    const { context, world, draws } = this.body;
    const to = this.#pick(name);
    const link = to === null ? null : await this.#view.live(to.node);
    if (to === null || link === null) return;
    const { partition, epoch } = to;
    const count = 1 + draws.below(BATCH);
    const write = context.invokeWrite(this.#writer, partition, { count, acks: -1, before: null });
    const records = buildBatch(recordsOf(write, RECORD_BYTES, world.clock.wallMs()));
    const request = nextAttempt(this.body, write, epoch, { records, timeoutMs: ASK_MS });
    // The newest Produce version uses the topic id, because another topic may have this name by now.
    const { outcome, why, offset } = await produce(link, NEWEST.produce, request, ASK_MS);
    context.tally(outcome);
    if (outcome === "info") write.unknowns++;
    context.endWrite(write, outcome, why, offset);
    if (outcome !== "ok") return;
    this.#last.set(partition, offset + count);
    this.#acknowledged.add(`${to.node} ${partition.number}`);
  }

  /** Reads from the start of the log, which would expose records of a deleted topic with the same name. */
  async #read(name: string): Promise<void> {
    const { context, client } = this.body;
    const from = this.#pick(name);
    const link = from === null ? null : await this.#view.live(from.node);
    if (from === null || link === null) return;
    const { partition, epoch } = from;
    const invokedMs = context.nowMs();
    const isKnown = this.#acknowledged.has(`${from.node} ${partition.number}`);
    const byName = this.body.draws.chance(0.5);
    const reply = await link.ask(
      FetchRequest,
      FetchResponse,
      byName ? 12 : 13,
      {
        maxWaitMs: 0,
        minBytes: 0,
        isolationLevel: 0,
        sessionId: 0,
        sessionEpoch: -1,
        topics: [
          {
            topic: name,
            topicId: partition.topicId,
            partitions: [
              { partition: partition.index, currentLeaderEpoch: epoch, fetchOffset: 0n, partitionMaxBytes: 200_000 },
            ],
          },
        ],
        forgottenTopicsData: [],
        rackId: "",
      },
      ASK_MS,
    );
    const found = reply.ok ? reply.body.responses[0]?.partitions[0] : undefined;
    if (found?.errorCode !== 0) return;
    // A fetch by name may be served from a topic that was recreated meanwhile. Its leader epochs restart too, so only
    // its records reveal that.
    const read = readAll(found.records ?? new Uint8Array(0), 0);
    if (read.offsets.length > 0 && (!byName || this.#isOf(partition, read.values, { isKnown })))
      context.add({
        f: "poll",
        poll: {
          reader: client,
          partition,
          position: 0,
          epoch: byName ? -1 : epoch,
          invokedMs,
          ...read,
          highWatermark: byName ? -1 : Number(found.highWatermark),
          logStart: Number(found.logStartOffset),
        },
      });
  }

  /**
   * Whether the result of a fetch by name should be checked. Records of a newer topic with this name prove nothing,
   * because the broker may be ahead of this client. Records of an older topic are an error once the broker knows the
   * current topic. Until then, it may serve the deleted topic, as Kafka does. Only a fetch by id distinguishes the
   * topics (KIP-516), and such fetches are always checked.
   * @param isKnown whether the broker has acknowledged a write to this partition
   */
  #isOf(partition: Partition, values: readonly number[], { isKnown }: { readonly isKnown: boolean }): boolean {
    const { observed } = this.body.context.oracle;
    return values.every((value) => {
      const write = observed.write(value);
      return write === null || write.partition === partition || (isKnown && write.partition.number < partition.number);
    });
  }

  async #trim(name: string): Promise<void> {
    const of = this.#pick(name);
    if (of === null) return;
    await this.#deleteRecords(of.partition, of.node, this.body.draws.below((this.#last.get(of.partition) ?? 0) + 1));
  }

  async #trimNearEnd(name: string): Promise<void> {
    const of = this.#pick(name);
    const end = of === null ? null : await listOffset(this.body, this.#view, of.partition, "latest");
    if (of === null || end === null) return;
    await this.#deleteRecords(of.partition, of.node, Math.max(0, end - this.body.draws.below(KEPT_MAX + 1)));
  }

  async #deleteRecords(partition: Partition, node: number, offset: number): Promise<void> {
    const work: AdminWork = { kind: "trim", partition, offset, lowWatermark: -1 };
    await this.#ask(
      work,
      DeleteRecordsRequest,
      DeleteRecordsResponse,
      2,
      {
        topics: [{ name: partition.topic, partitions: [{ partitionIndex: partition.index, offset: BigInt(offset) }] }],
        timeoutMs: ASK_MS,
      },
      (body) => {
        const found = body.topics[0]?.partitions[0];
        if (found?.errorCode === 0) work.lowWatermark = Number(found.lowWatermark);
        return found?.errorCode;
      },
      node,
    );
  }
}
