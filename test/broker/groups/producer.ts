/** A transactional producer that commits its consumer's offsets, with as much of its transaction coordinator as the group's partition meets. */
import { NO_UUID } from "../../../src/platform/base/branded-id-types.js";
import { errorName, type ErrorName } from "../../../src/protocol/wire/errors.js";
import type { TransactionVerifier } from "../../../src/broker/replication/transaction-verifier.js";
import type { Caller } from "../../../src/broker/groups/member.js";
import { context, type GroupSim } from "./sim.js";

/** The transaction coordinator's state for each producer. */
export class TransactionsOf implements TransactionVerifier {
  readonly producers = new Map<string, Producer>();

  constructor(sim: GroupSim) {
    sim.partition.verifier = this;
  }

  verify: TransactionVerifier["verify"] = async ({ transactionalId, producerId, producerEpoch }, _, { add }) => {
    await Promise.resolve();
    const producer = this.producers.get(transactionalId);
    if (producer === undefined || producer.id !== producerId) return "INVALID_PRODUCER_ID_MAPPING";
    if (producerEpoch !== producer.epoch) return "PRODUCER_FENCED";
    if (producer.ending) return "CONCURRENT_TRANSACTIONS";
    producer.hasGroup ||= add;
    return producer.hasGroup ? "NONE" : "TRANSACTION_ABORTABLE";
  };
}

const NOBODY: Caller = { memberId: "", instanceId: null, generation: -1 };

export interface TransactionalCommit {
  readonly group?: string;
  readonly topic?: string;
  readonly partition?: number;
  readonly version?: number;
  readonly member?: Caller;
  readonly epoch?: number;
}

export class Producer {
  epoch = 0;
  /** Whether the open transaction includes the group's partition. */
  hasGroup = false;
  ending = false;
  /** The transaction's outcome, which is decided before the first marker is sent. */
  decided: "commit" | "abort" = "commit";

  /** @param rises whether each transaction bumps the epoch (KIP-890) */
  constructor(
    readonly sim: GroupSim,
    transactions: TransactionsOf,
    readonly id: bigint,
    readonly rises = true,
  ) {
    transactions.producers.set(this.name, this);
  }

  get name(): string {
    return `producer ${this.id}`;
  }

  async commit(offset: number, options: TransactionalCommit = {}): Promise<ErrorName> {
    const member = options.member ?? NOBODY;
    const version = options.version ?? (this.rises ? 5 : 3);
    const partitionIndex = options.partition ?? 0;
    const name = options.topic ?? "t";
    const answer = await this.sim.api.txnOffsetCommit(
      {
        transactionalId: this.name,
        groupId: options.group ?? "g",
        producerId: this.id,
        producerEpoch: options.epoch ?? this.epoch,
        ...(version < 3
          ? {}
          : {
              generationIdOrMemberEpoch: member.generation,
              memberId: member.memberId,
              groupInstanceId: member.instanceId,
            }),
        topics: [
          {
            name,
            topicId: this.sim.topics.find((one) => one.name === name)?.id ?? NO_UUID,
            partitions: [{ partitionIndex, committedOffset: BigInt(offset), committedMetadata: "" }],
          },
        ],
      },
      context(version),
    );
    return errorName(answer.topics?.[0]?.partitions?.[0]?.errorCode ?? -1);
  }

  async committed(offset: number, options: TransactionalCommit = {}): Promise<ErrorName | "waits"> {
    return await this.sim.now(this.commit(offset, options));
  }

  /** Sends the marker once. The transaction ends if the marker is accepted. */
  async end(result: "commit" | "abort"): Promise<ErrorName> {
    this.ending = true;
    this.decided = result;
    const error = await this.sim.endTransaction({
      producerId: this.id,
      producerEpoch: this.epoch + (this.rises ? 1 : 0),
      commit: result === "commit",
      coordinatorEpoch: 1,
      epochRises: this.rises,
    });
    if (error !== "NONE") return error;
    this.ending = false;
    this.hasGroup = false;
    if (this.rises) this.epoch++;
    return error;
  }
}
