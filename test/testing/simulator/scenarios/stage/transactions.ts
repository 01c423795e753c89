/**
 * Producers with the transactional id "x", using the classic protocol. Each has its own machine, so that one producer's
 * requests can be held while the other continues.
 */
import { ProduceRequest, ProduceResponse } from "../../../../../src/protocol/wire/messages/00-produce.js";
import { FetchRequest, FetchResponse } from "../../../../../src/protocol/wire/messages/01-fetch.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../../../src/protocol/wire/messages/10-find-coordinator.js";
import {
  InitProducerIdRequest,
  InitProducerIdResponse,
} from "../../../../../src/protocol/wire/messages/22-init-producer-id.js";
import {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
} from "../../../../../src/protocol/wire/messages/24-add-partitions-to-txn.js";
import { EndTxnRequest, EndTxnResponse } from "../../../../../src/protocol/wire/messages/26-end-txn.js";
import { buildBatch } from "../../../../../src/protocol/records/build-batch.js";
import { readAll } from "../../../../../src/testing/simulator/workload/decode-fetched-records.js";
import { type Client, errorOf, Line, type Pending } from "./client.js";
import { valuesIn } from "./records.js";
import { TOPIC } from "./stage.js";

export interface Epoch {
  readonly id: bigint;
  readonly epoch: number;
}

const TRANSACTIONAL_ID = "x";
const TIMEOUT_MS = 60_000;
const ASK_MS = 3_000;
/** Transient errors. */
const PASSING = [
  "CONCURRENT_TRANSACTIONS",
  "NOT_COORDINATOR",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "COORDINATOR_NOT_AVAILABLE",
];

export function transactions(client: Client) {
  const { stage, begin, end } = client;
  const leaderOf = (topic: string) => stage.probes.metadata.image.topic(topic)?.partition(0)?.leader ?? 1;
  const coordinator = () => leaderOf("__transaction_state");

  const producer = (line: Line) => {
    const insist = (attempt: () => Promise<string>) =>
      client.insist(async () => {
        const error = await attempt();
        return error === "NONE" || (error === error.toUpperCase() && !PASSING.includes(error)) ? error : null;
      });
    const add = ({ id, epoch }: Epoch) =>
      insist(async () => {
        const answer = await line.ask(
          coordinator(),
          AddPartitionsToTxnRequest,
          AddPartitionsToTxnResponse,
          3,
          {
            v3AndBelowTransactionalId: TRANSACTIONAL_ID,
            v3AndBelowProducerId: id,
            v3AndBelowProducerEpoch: epoch,
            v3AndBelowTopics: [{ name: TOPIC, partitions: [0] }],
          },
          ASK_MS,
        );
        return errorOf(answer, (body) => body.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode);
      });
    const produce = async (value: string, { id, epoch }: Epoch, sequence: number) => {
      const batch = buildBatch([{ key: null, value: Buffer.from(value), timestamp: client.world.clock.wallMs() }], {
        transactional: true,
        producer: { id, epoch, sequence },
      });
      const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records: batch }] }];
      const answer = await line.ask(
        leaderOf(TOPIC),
        ProduceRequest,
        ProduceResponse,
        9,
        { transactionalId: TRANSACTIONAL_ID, acks: -1, timeoutMs: ASK_MS, topicData },
        ASK_MS,
      );
      return errorOf(answer, (body) => body.responses[0]?.partitionResponses[0]?.errorCode);
    };
    const finish = async ({ id, epoch }: Epoch, committed: boolean, timeoutMs: number) => {
      const answer = await line.ask(
        coordinator(),
        EndTxnRequest,
        EndTxnResponse,
        3,
        { transactionalId: TRANSACTIONAL_ID, producerId: id, producerEpoch: epoch, committed },
        timeoutMs,
      );
      return errorOf(answer, (body) => body.errorCode);
    };
    return {
      /** Retries InitProducerId until it returns an epoch. */
      async identify(): Promise<Epoch> {
        const ask = () =>
          client.insist(async () => {
            const answer = await line.ask(
              coordinator(),
              InitProducerIdRequest,
              InitProducerIdResponse,
              4,
              { transactionalId: TRANSACTIONAL_ID, transactionTimeoutMs: TIMEOUT_MS },
              ASK_MS,
            );
            return answer.ok && answer.body.errorCode === 0
              ? { id: answer.body.producerId, epoch: answer.body.producerEpoch }
              : null;
          });
        return end("it has an epoch", begin("asking for an epoch", ask));
      },
      /** Writes a record in the producer's transaction, which the first write begins. @returns the final error code */
      write: (value: string, as: Epoch, sequence: number): Promise<string> =>
        end(
          `${value} is answered`,
          begin(`writing ${value}`, async () => {
            const added = await add(as);
            return added === "NONE" ? insist(() => produce(value, as, sequence)) : added;
          }),
        ),
      /** EndTxn, once. */
      finish: (as: Epoch, how: "commit" | "abort"): Pending<string> =>
        begin(`asking for ${how}`, () => finish(as, how === "commit", TIMEOUT_MS)),
      /** Retries EndTxn until the response is not a transient error. */
      settle: (as: Epoch, how: "commit" | "abort"): Promise<string> =>
        end(
          `its ${how} is answered`,
          begin(`asking for ${how}`, () => insist(() => finish(as, how === "commit", ASK_MS))),
        ),
    };
  };

  /** The result of one read_committed fetch from the beginning. */
  const readOnce = async (): Promise<{ readonly values: readonly string[]; readonly isStable: boolean } | null> => {
    const partitions = [
      { partition: 0, currentLeaderEpoch: -1, fetchOffset: 0n, lastFetchedEpoch: -1, partitionMaxBytes: 1 << 20 },
    ];
    const answer = await client.ask(leaderOf(TOPIC), FetchRequest, FetchResponse, 12, {
      maxWaitMs: 0,
      minBytes: 0,
      isolationLevel: 1,
      sessionId: 0,
      topics: [{ topic: TOPIC, partitions }],
      forgottenTopicsData: [],
      rackId: "",
    });
    const found = answer.ok ? answer.body.responses[0]?.partitions[0] : undefined;
    if (found === undefined || found.errorCode !== 0) return null;
    const bytes = found.records ?? new Uint8Array(0);
    const { offsets, hidden } = readAll(bytes, 0, found.abortedTransactions ?? []);
    const texts = valuesIn(bytes).values;
    // the pattern excludes transaction markers
    const values = texts.filter((text, i) => !hidden.includes(offsets[i] ?? -1) && /^\w+$/.test(text));
    return { values, isStable: found.lastStableOffset === found.highWatermark };
  };

  return {
    /** A producer on the client's machine, or on another one. */
    transactional(where: "here" | "elsewhere" = "here") {
      if (where === "here") return producer(client.newLine());
      const world = stage.sim.machine("elsewhere").start({ name: "elsewhere" }).world({ role: "client" });
      return producer(new Line(stage, world));
    },
    /** Creates the transaction state topic. @returns the coordinator's id */
    async findTransactions(): Promise<number> {
      const find = () =>
        client.insist(async () => {
          const answer = await client.ask(1, FindCoordinatorRequest, FindCoordinatorResponse, 3, {
            key: TRANSACTIONAL_ID,
            keyType: 1,
          });
          return answer.ok && answer.body.errorCode === 0 ? answer.body.nodeId : null;
        });
      return end("there is a coordinator", begin("looking for the coordinator", find));
    },
    transactionsAt: coordinator,
    /** The values that a read_committed consumer sees now. */
    committedNow: (): Promise<readonly string[]> =>
      end(
        "it is read",
        begin("reading what is committed", async () => (await client.insist(readOnce)).values),
      ),
    /** The values that a read_committed consumer sees once every transaction has ended. */
    committedValues: (): Promise<readonly string[]> =>
      end(
        "no transaction is open",
        begin("reading what is committed", () =>
          client.insist(async () => {
            const read = await readOnce();
            return read?.isStable === true ? read.values : null;
          }),
        ),
      ),
  };
}
