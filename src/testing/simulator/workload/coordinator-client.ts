/** Finds the coordinator of a group or transactional id, and sends requests to it. */
import { remedyFor } from "../../../client/connection/retriable.js";
import { errorName, type ErrorName } from "../../../protocol/wire/errors.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "../../../protocol/wire/messages/08-offset-commit.js";
import { OffsetFetchRequest, OffsetFetchResponse } from "../../../protocol/wire/messages/09-offset-fetch.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../protocol/wire/messages/10-find-coordinator.js";
import type { Message } from "../../../protocol/wire/message.js";
import type { Commit, Member } from "../oracle/client-operation-history.js";
import type { Partition } from "../oracle/client-operation-types.js";
import { indexesByTopic, offsetsByTopic } from "./request-building-helpers.js";
import type { MetadataCache } from "./metadata-cache.js";
import type { ClientProcess } from "./client-context.js";
import type { Fetcher } from "./fetcher.js";
import { type RequestResult, outcomeIn } from "./broker-link.js";
import { listOffset } from "./list-offset.js";

const ASK_MS = 5_000;
const RETRY_MS = 150;
/** Requests about transactions have a connection of their own. */
const PURPOSE = { group: "coordinator", transaction: "transactions" } as const;

/** The member identity in an OffsetCommit request. */
interface CommitsAs {
  readonly memberId: string;
  readonly groupInstanceId?: string | null;
  /** The group generation, or the member epoch with KIP-848. */
  readonly generation: number;
}

export class CoordinatorClient {
  /** This client's identity in the history. Used only with group coordinators. */
  readonly member: Member;
  #node: number | null = null;
  /** The offset commits in flight. */
  #commits: readonly Commit[] = [];
  /** The broker that sent the last response, even if it was an error. */
  lastResponder: number | null = null;
  /** The number of sent requests that got no response. They may still reach the broker. */
  lostResponses = 0;

  constructor(
    readonly body: ClientProcess,
    readonly view: MetadataCache,
    readonly key: string,
    readonly of: "group" | "transaction" = "group",
  ) {
    this.member = { group: key, name: body.name };
  }

  /** Sends a request to the coordinator. The result has `sent: false` if the coordinator is unknown or unreachable. */
  async ask<Q, QIn, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    version: number,
    value: QIn,
    timeoutMs = ASK_MS,
  ): Promise<RequestResult<R>> {
    const node = this.#node ?? (await this.#find());
    const link = node === null ? null : await this.view.live(node, PURPOSE[this.of]);
    if (link === null) {
      this.#node = null;
      await this.body.world.clock.sleep(this.body.draws.between(RETRY_MS / 2, RETRY_MS));
      return { ok: false, sent: false, why: "no coordinator" };
    }
    const reply = await link.ask(request, response, version, value, timeoutMs);
    if (reply.ok) this.lastResponder = node;
    else this.#node = null;
    if (!reply.ok && reply.sent) this.lostResponses++;
    return reply;
  }

  /**
   * Handles a response's error code. Forgets the coordinator if it has moved, and backs off if it has moved or is
   * loading.
   */
  async handleError(code: number): Promise<ErrorName> {
    const error = errorName(code);
    const hasMoved = remedyFor(error) === "find-coordinator";
    if (hasMoved) this.#node = null;
    if (hasMoved || error === "COORDINATOR_LOAD_IN_PROGRESS")
      await this.body.world.clock.sleep(this.body.draws.between(RETRY_MS / 2, RETRY_MS));
    return error;
  }

  // ---- offsets of a group

  /** Fetches the committed offset of each partition. Returns null unless all offsets were returned. */
  async committed(partitions: readonly Partition[]): Promise<ReadonlyMap<Partition, number> | null> {
    const { context, versions } = this.body;
    const { member } = this;
    const invokedMs = context.nowMs();
    const topics = indexesByTopic(partitions).map(({ partitions: partitionIndexes, ...topic }) => ({
      ...topic,
      partitionIndexes,
    }));
    const version = versions.offsetFetch;
    const reply = await this.ask(
      OffsetFetchRequest,
      OffsetFetchResponse,
      version,
      version >= 8 ? { groups: [{ groupId: this.key, topics }], requireStable: true } : { groupId: this.key, topics },
    );
    if (!reply.ok) return null;
    const { body } = reply;
    const group = version >= 8 ? body.groups[0] : body;
    if (group === undefined) return null;
    if (group.errorCode !== 0) {
      await this.handleError(group.errorCode);
      return null;
    }
    const offsets = new Map<Partition, number>();
    for (const topic of group.topics) {
      for (const found of topic.partitions) {
        const partition = partitions.find(
          (one) =>
            one.index === found.partitionIndex &&
            ("topicId" in topic && version >= 10 ? one.topicId === topic.topicId : one.topic === topic.name),
        );
        if (partition === undefined || found.errorCode !== 0) continue;
        offsets.set(partition, Number(found.committedOffset));
        context.add({ f: "committed", shown: { member, partition, invokedMs, offset: Number(found.committedOffset) } });
      }
    }
    return offsets.size === partitions.length ? offsets : null;
  }

  /**
   * Starts fetching the partitions from their committed offsets, or else from their log start offsets.
   * @returns false if any position could not be determined
   */
  async resume(fetcher: Fetcher, partitions: readonly Partition[]): Promise<boolean> {
    const committed = await this.committed(partitions);
    if (committed === null) return false;
    let areKnown = true;
    for (const partition of partitions) {
      if (fetcher.positions.has(partition)) continue;
      const offset = committed.get(partition) ?? -1;
      const start = offset >= 0 ? offset : await listOffset(this.body, this.view, partition, "earliest");
      if (start === null) areKnown = false;
      else fetcher.add(partition, start);
    }
    return areKnown;
  }

  /** @returns the commits that failed or have an unknown outcome, and the last error code, or 0 if there was none */
  async commit(
    offsets: ReadonlyMap<Partition, number>,
    { generation, ...as }: CommitsAs,
  ): Promise<{ readonly failed: readonly Commit[]; readonly lastError: number }> {
    const { context, versions } = this.body;
    const { member } = this;
    const commits = [...offsets].map(([partition, offset]) =>
      context.invokeCommit({ member, generation, partition, offset }),
    );
    this.#commits = commits;
    const reply = await this.ask(OffsetCommitRequest, OffsetCommitResponse, versions.commit, {
      groupId: this.key,
      generationIdOrMemberEpoch: generation,
      ...as,
      topics: offsetsByTopic(offsets),
    });
    this.#commits = [];
    const failed: Commit[] = [];
    let lastError = 0;
    for (const commit of commits) {
      const { topic: name, topicId, index } = commit.partition;
      const code = reply.ok
        ? reply.body.topics
            .find((topic) => (versions.commit >= 10 ? topic.topicId === topicId : topic.name === name))
            ?.partitions.find((one) => one.partitionIndex === index)?.errorCode
        : undefined;
      const { outcome, why } = outcomeIn(reply, "commit", code);
      context.tally(outcome);
      context.endCommit(commit, outcome, why);
      if (outcome !== "ok") failed.push(commit);
      if (code !== undefined && code !== 0) lastError = code;
    }
    return { failed, lastError };
  }

  /** Marks the outcomes of in-flight commits as unknown after the client's process has died. */
  died(): void {
    for (const commit of this.#commits) this.body.context.endCommit(commit, "info", "the member died");
  }

  // ---- transactions

  /**
   * Returns the `transaction.version` feature level from the coordinator's ApiVersions response, or 0 if it is unknown.
   */
  async transactionVersion(): Promise<number> {
    const node = this.#node ?? (await this.#find());
    const link = node === null ? null : await this.view.live(node, PURPOSE[this.of]);
    return link?.features.get("transaction.version") ?? 0;
  }

  async #find(): Promise<number | null> {
    const { versions } = this.body;
    const link = await this.view.any();
    if (link === null) return null;
    const version = versions.findCoordinator;
    const keyType = this.of === "group" ? 0 : 1;
    const reply = await link.ask(
      FindCoordinatorRequest,
      FindCoordinatorResponse,
      version,
      version >= 4 ? { keyType, coordinatorKeys: [this.key] } : { key: this.key, keyType },
      ASK_MS,
    );
    if (!reply.ok) return null;
    const found = version >= 4 ? reply.body.coordinators[0] : reply.body;
    if (found === undefined || found.errorCode !== 0) return null;
    this.#node = found.nodeId;
    return found.nodeId;
  }
}
