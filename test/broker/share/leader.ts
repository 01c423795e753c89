/**
 * Share partitions and their handlers on the brokers of a HandCluster, with an in-memory coordinator that a test can
 * block or fail.
 */
import type { Uuid } from "../../../src/platform/base/branded-id-types.js";
import { shareFetch } from "../../../src/broker/server/api/78-share-fetch.js";
import { shareAcknowledge } from "../../../src/broker/server/api/79-share-acknowledge.js";
import { ALLOW_ALL, type Authorizer } from "../../../src/broker/server/authorizer.js";
import type { Handler } from "../../../src/broker/server/api-handler-wrapper.js";
import { ClientQuotas } from "../../../src/broker/server/quotas/client-quotas.js";
import type { BrokerServices } from "../../../src/broker/server/api-handler-dependencies.js";
import { describeHeld } from "../../../src/broker/server/share/describe-in-flight-records.js";
import { BROKER_SETTINGS } from "../../../src/controller/metadata/broker-settings.js";
import { SHARE_GROUPS_LEVEL } from "../../../src/controller/metadata/records.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import {
  DescribeHeldRequest,
  DescribeHeldResponse,
} from "../../../src/protocol/wire/internal/describe-inflight-share-records.js";
import { ShareFetchRequest, ShareFetchResponse } from "../../../src/protocol/wire/messages/78-share-fetch.js";
import {
  ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
} from "../../../src/protocol/wire/messages/79-share-acknowledge.js";
import { joined, type Input, type Message } from "../../../src/protocol/wire/message.js";
import { baseOffsetAt, splitBatches } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import type { DeadLetters, DeadRecords } from "../../../src/broker/share/dead-letters/dead-letters.js";
import { ACKNOWLEDGE_TYPES, type AcknowledgeType } from "../../../src/broker/share/in-flight/acknowledge.js";
import type {
  Persisted,
  Persister,
  PersisterError,
  StateBatch,
  StateWrite,
} from "../../../src/broker/share/persister.js";
import type { SharePartitionKey } from "../../../src/broker/share/persister.js";
import { SharePartitions } from "../../../src/broker/share/share-partitions.js";
import { mergeBatches } from "../../../src/broker/share/state/merge-state-batches.js";
import { requestContext } from "../server/request-context.js";
import { HandCluster } from "../replication/brokers.js";

const DEFAULTS = new Map(BROKER_SETTINGS.map((one) => [one.name, Number(one.default)]));
const failed = (error: PersisterError) => ({ ok: false, error, message: error }) as const;

interface State {
  stateEpoch: number;
  leaderEpoch: number;
  startOffset: number;
  stateBatches: readonly StateBatch[];
}

export class MemoryCoordinator implements Pick<Persister, "read" | "write"> {
  readonly states = new Map<number, State>();
  readonly writes: StateWrite[] = [];
  /** Writes wait for this promise. */
  held: Promise<void> | null = null;
  /** "lost": writes to partition 0 fail. "unanswered": they take effect but report a failure. */
  fault: "lost" | "unanswered" | null = null;

  initialize(partition: number, startOffset: number): void {
    const stateEpoch = (this.states.get(partition)?.stateEpoch ?? 0) + 1;
    this.states.set(partition, { stateEpoch, leaderEpoch: 0, startOffset, stateBatches: [] });
  }

  /** @returns a function that unblocks the writes */
  hold(): () => void {
    let go = (): void => undefined;
    this.held = new Promise((resolve) => (go = resolve));
    return go;
  }

  read: Persister["read"] = ({ partition }, leaderEpoch) => {
    const state = this.states.get(partition);
    if (state === undefined) return Promise.resolve(failed("INVALID_REQUEST"));
    if (leaderEpoch < state.leaderEpoch) return Promise.resolve(failed("FENCED_LEADER_EPOCH"));
    state.leaderEpoch = leaderEpoch;
    return Promise.resolve({ ok: true, value: { ...state } });
  };

  async write({ partition }: SharePartitionKey, write: StateWrite): Promise<Persisted> {
    await this.held;
    const state = this.states.get(partition);
    const fault = partition === 0 ? this.fault : null;
    if (fault === "lost") return failed("COORDINATOR_NOT_AVAILABLE");
    if (state === undefined) return failed("INVALID_REQUEST");
    if (write.leaderEpoch < state.leaderEpoch) return failed("FENCED_LEADER_EPOCH");
    if (write.stateEpoch !== state.stateEpoch) return failed("FENCED_STATE_EPOCH");
    this.writes.push(write);
    state.startOffset = write.startOffset;
    state.stateBatches = mergeBatches(state.stateBatches, write.stateBatches, write.startOffset);
    return fault === null ? { ok: true, value: null } : failed("COORDINATOR_NOT_AVAILABLE");
  }
}

export class ShareCluster {
  readonly coordinator = new MemoryCoordinator();
  readonly services = new Map<number, BrokerServices>();
  readonly settings = new Map(DEFAULTS);
  /** Dead letters passed to the writer. Calling `written` completes the send. */
  readonly letters: { readonly broker: number; readonly records: readonly DeadRecords[]; written(): void }[] = [];
  authorizer: Authorizer = ALLOW_ALL;

  private constructor(
    readonly hand: HandCluster,
    readonly topicId: Uuid,
  ) {}

  /** Topic t, led by broker 1, and group g, which begins at offset 0. */
  static async make({ brokers = [1], partitions = 1, level = SHARE_GROUPS_LEVEL } = {}): Promise<ShareCluster> {
    const hand = await HandCluster.make(brokers);
    hand.write([{ kind: "feature-level", level }]);
    const cluster = new ShareCluster(hand, hand.topic("t", { replicas: brokers, partitions }));
    for (const id of brokers) cluster.#start(id);
    for (let i = 0; i < partitions; i++) cluster.coordinator.initialize(i, 0);
    await hand.until(() => hand.broker(1).manager.inspect().leaders === partitions, "the leader");
    return cluster;
  }

  #start(broker: number): void {
    const { world, manager: replicas, coordination } = this.hand.broker(broker);
    const settings = { number: (name: string) => this.settings.get(name) ?? NaN };
    const deadLetters: DeadLetters = {
      isEnabled: (groupId) => coordination.image.config("group", groupId).has("errors.deadletterqueue.topic.name"),
      send: (_key, records) =>
        new Promise((resolve) => this.letters.push({ broker, records, written: () => resolve("written") })),
      obstacle: () => null,
    };
    // a leader uses only the persister's read and write calls
    const persister = this.coordinator as unknown as Persister;
    const share = new SharePartitions(world, { replicas, coordination, settings, persister, deadLetters });
    const window = { samples: 11, sampleMs: 1_000 };
    const quotas = new ClientQuotas(world.clock, { requests: window, mutations: window });
    this.services.set(broker, { world, coordination, settings, quotas, share } as unknown as BrokerServices);
  }

  share(broker = 1): SharePartitions {
    return (this.services.get(broker) as BrokerServices).share;
  }

  configure(settings: { readonly [name: string]: string }): void {
    const changes = Object.entries(settings).map(([name, value]) => ({ name, value }));
    this.hand.write([{ kind: "config-changed", type: "group", name: "g", changes }]);
  }

  /** Produces `count` records as one batch. */
  async produce(count: number, { partition = 0, bytes = 1, on = 1 } = {}): Promise<void> {
    const record = { key: null, value: Buffer.alloc(bytes), timestamp: this.hand.wallMs(on) };
    const item = { ref: { topicId: this.topicId, partition }, records: buildBatch(Array(count).fill(record)) };
    const options = { acks: -1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;
    const [outcome] = await this.hand.broker(on).manager.produce([item], options).done;
    if (outcome?.error !== "NONE") throw new Error(outcome?.error);
  }

  async moveLeader(to: number): Promise<void> {
    this.hand.elect(this.topicId, to);
    await this.hand.until(() => this.hand.state(to).role === "leader", "the new leader");
    await this.hand.sim.sleep(600); // lets the followers fetch
  }

  member(memberId: string, broker = 1): Member {
    return new Member(this, memberId, broker);
  }

  describeHeld(): Promise<DescribeHeldResponse> {
    return this.member("admin").call(describeHeld, DescribeHeldRequest, DescribeHeldResponse, { groupId: "g" }, 0);
  }
}

/** An acknowledgement for partition 0. */
export type Ack = readonly [first: number, last: number, type: AcknowledgeType, reason?: string];

const batchesOf = (acks: readonly Ack[]) =>
  acks.map(([first, last, type, reason = null]) => ({
    firstOffset: BigInt(first),
    lastOffset: BigInt(last),
    acknowledgeTypes: [ACKNOWLEDGE_TYPES.indexOf(type)],
    reason,
  }));

/** A group member with its own connection. */
export class Member {
  epoch = 0;
  throttleMs = 0;
  /** The last response to a fetch. */
  response: ShareFetchResponse | null = null;
  connection: Parameters<typeof requestContext>[1] = {};
  readonly #closers = new Set<() => void>();

  constructor(
    readonly cluster: ShareCluster,
    readonly memberId: string,
    readonly broker: number,
  ) {}

  /** The base offsets of the batches in the last response. */
  get batches(): readonly number[] {
    const bytes = this.response?.responses[0]?.partitions[0]?.records ?? new Uint8Array();
    return splitBatches(bytes).spans.map(({ position }) => baseOffsetAt(bytes, position));
  }

  /**
   * Returns error names, and acquired ranges as `first-last×count`. Partitions other than 0 have the prefix
   * `partition:`.
   */
  async fetch(asked: Partial<Input<typeof ShareFetchRequest>> & { acks?: readonly Ack[] } = {}): Promise<string> {
    const { topicId, coordinator } = this.cluster;
    const listed = this.epoch === 0 ? [...coordinator.states.keys()] : asked.acks === undefined ? [] : [0];
    const acknowledgementBatches = batchesOf(asked.acks ?? []);
    const topics = [
      { topicId, partitions: listed.map((partitionIndex) => ({ partitionIndex, acknowledgementBatches })) },
    ];
    const limits = { maxWaitMs: 100, minBytes: 1, maxBytes: 1 << 25, maxRecords: 500, batchSize: 500 };
    const request = { ...this.#session(asked), ...limits, topics, ...asked };
    const response = (this.response = await this.call(shareFetch, ShareFetchRequest, ShareFetchResponse, request));
    const said = response.responses.flatMap(({ partitions }) =>
      partitions.flatMap(({ partitionIndex: at, errorCode, acknowledgeErrorCode, acquiredRecords }) =>
        [
          ...(errorCode === 0 ? [] : [errorName(errorCode)]),
          ...(acknowledgeErrorCode === 0 ? [] : [`acks=${errorName(acknowledgeErrorCode)}`]),
          ...acquiredRecords.map((one) => `${one.firstOffset}-${one.lastOffset}×${one.deliveryCount}`),
        ].map((text) => (at === 0 ? text : `${at}:${text}`)),
      ),
    );
    return response.errorCode === 0 ? said.join(" ") : errorName(response.errorCode);
  }

  async acknowledge(acks: readonly Ack[], asked: Partial<Input<typeof ShareAcknowledgeRequest>> = {}): Promise<string> {
    const partitions = [{ partitionIndex: 0, acknowledgementBatches: batchesOf(acks) }];
    const isRenewAck = acks.some(([, , type]) => type === "renew");
    const request = {
      ...this.#session(asked),
      isRenewAck,
      topics: [{ topicId: this.cluster.topicId, partitions }],
      ...asked,
    };
    const response = await this.call(shareAcknowledge, ShareAcknowledgeRequest, ShareAcknowledgeResponse, request);
    return errorName(response.errorCode || (response.responses[0]?.partitions[0]?.errorCode ?? 0));
  }

  disconnect(): void {
    for (const closer of [...this.#closers]) closer();
  }

  #session({ shareSessionEpoch }: { readonly shareSessionEpoch?: number | undefined }) {
    return { groupId: "g", memberId: this.memberId, shareSessionEpoch: shareSessionEpoch ?? this.epoch++ };
  }

  async call<In, Out, Body>(
    handler: Handler,
    request: Pick<Message<unknown, In>, "encode">,
    response: Pick<Message<Out, Body>, "encode" | "decode">,
    fields: In,
    version = 2,
  ): Promise<Out> {
    const onClose = (callback: () => void) => (this.#closers.add(callback), () => this.#closers.delete(callback));
    const context = requestContext(
      { version, clientId: "client", authorizer: this.cluster.authorizer },
      { ...this.connection, onClose },
    );
    const services = this.cluster.services.get(this.broker) as BrokerServices;
    const { body, release } = await handler.handle(services, joined(request.encode(fields, version)), context);
    const bytes = Buffer.from(joined(response.encode(body as Body, version)));
    release?.();
    this.throttleMs = context.throttleMs;
    return response.decode(bytes, version);
  }
}
