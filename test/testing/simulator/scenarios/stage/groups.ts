/**
 * Consumer group steps: finding the coordinator, joining, and committing and fetching offsets, each at the broker that
 * the scenario names.
 */
import {
  OffsetCommitRequest,
  OffsetCommitResponse,
} from "../../../../../src/protocol/wire/messages/08-offset-commit.js";
import { OffsetFetchRequest, OffsetFetchResponse } from "../../../../../src/protocol/wire/messages/09-offset-fetch.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../../../src/protocol/wire/messages/10-find-coordinator.js";
import { JoinGroupRequest, JoinGroupResponse } from "../../../../../src/protocol/wire/messages/11-join-group.js";
import { SyncGroupRequest, SyncGroupResponse } from "../../../../../src/protocol/wire/messages/14-sync-group.js";
import { type Client, errorOf, type Line, type Pending } from "./client.js";
import { TOPIC } from "./stage.js";

export interface Membership {
  readonly memberId: string;
  readonly generation: number;
}

const GROUP = "g";
const NO_MEMBER: Membership = { memberId: "", generation: -1 };
/** The minimum session timeout that a broker allows. */
export const SESSION_MS = 6_000;
const JOIN_MS = 15_000;

export function groups(client: Client) {
  const { stage, begin, end } = client;

  /** The leader of the offsets topic's only partition, or null while it has none. */
  const coordinator = (): number | null =>
    stage.probes.metadata.image.topic("__consumer_offsets")?.partition(0)?.leader ?? null;

  const commitOnce = async (offset: number, to: number, { memberId, generation }: Membership): Promise<string> => {
    const topics = [
      { name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset: BigInt(offset), committedMetadata: null }] },
    ];
    const answer = await client.ask(to, OffsetCommitRequest, OffsetCommitResponse, 8, {
      groupId: GROUP,
      generationIdOrMemberEpoch: generation,
      memberId,
      topics,
    });
    return errorOf(answer, (body) => body.topics[0]?.partitions[0]?.errorCode);
  };
  const committedOnce = async (to: number): Promise<{ readonly error: string; readonly offset: number }> => {
    const answer = await client.ask(to, OffsetFetchRequest, OffsetFetchResponse, 7, {
      groupId: GROUP,
      topics: [{ name: TOPIC, partitionIndexes: [0] }],
      requireStable: true,
    });
    const error = errorOf(answer, (body) =>
      body.errorCode === 0 ? body.topics[0]?.partitions[0]?.errorCode : body.errorCode,
    );
    return { error, offset: Number(answer.ok ? (answer.body.topics[0]?.partitions[0]?.committedOffset ?? -1n) : -1n) };
  };
  const joinOnce = async (line: Line, memberId: string): Promise<Membership | null> => {
    const to = coordinator();
    if (to === null) return null;
    const protocol = { protocolType: "consumer", protocols: [{ name: "range", metadata: new Uint8Array(0) }] };
    const joined = await line.ask(
      to,
      JoinGroupRequest,
      JoinGroupResponse,
      5,
      { groupId: GROUP, sessionTimeoutMs: SESSION_MS, rebalanceTimeoutMs: SESSION_MS, memberId, ...protocol },
      JOIN_MS,
    );
    if (!joined.ok) return null;
    const { body } = joined;
    if (body.errorCode !== 0) return memberId === "" && body.memberId !== "" ? joinOnce(line, body.memberId) : null; // a new member first gets its id
    const assignments = body.members.map((one) => ({ memberId: one.memberId, assignment: new Uint8Array(0) }));
    const synced = await line.ask(
      to,
      SyncGroupRequest,
      SyncGroupResponse,
      3,
      { groupId: GROUP, generationId: body.generationId, memberId: body.memberId, assignments },
      JOIN_MS,
    );
    return synced.ok && synced.body.errorCode === 0 ? { memberId: body.memberId, generation: body.generationId } : null;
  };

  return {
    coordinator,

    /** Retries FindCoordinator until the group has a coordinator. */
    async findCoordinator(): Promise<number> {
      const find = () =>
        client.insist(async () => {
          const answer = await client.ask(1, FindCoordinatorRequest, FindCoordinatorResponse, 3, {
            key: GROUP,
            keyType: 0,
          });
          return answer.ok && answer.body.errorCode === 0 ? answer.body.nodeId : null;
        });
      return end("there is a coordinator", begin("looking for the coordinator", find));
    },

    /** One attempt, as a member or without membership. */
    commitOffset: (offset: number, to: number, member = NO_MEMBER): Pending<string> =>
      begin(`committing ${offset}`, () => commitOnce(offset, to, member)),
    /** One attempt. */
    committedOffset: (to: number): Pending<{ readonly error: string; readonly offset: number }> =>
      begin("reading what is committed", () => committedOnce(to)),

    /** Retries until the current coordinator acknowledges the commit. */
    async commit(offset: number): Promise<void> {
      await end(
        `${offset} is committed`,
        begin(`committing ${offset}`, () =>
          client.insist(async () =>
            (await commitOnce(offset, coordinator() ?? 1, NO_MEMBER)) === "NONE" ? true : null,
          ),
        ),
      );
    },
    /** Returns the committed offset according to the current coordinator. */
    async committed(): Promise<number> {
      const read = () =>
        client.insist(async () => {
          const { error, offset } = await committedOnce(coordinator() ?? 1);
          return error === "NONE" ? offset : null;
        });
      return end("what is committed is read", begin("reading what is committed", read));
    },

    /**
     * Joins or rejoins the group, and returns the membership in the resulting generation. The member sends no
     * heartbeats on its own.
     */
    join(memberId = ""): Pending<Membership> {
      const line = client.newLine(); // JoinGroup blocks until all members have joined
      return begin("joining", () => client.insist(() => joinOnce(line, memberId)));
    },
  };
}
