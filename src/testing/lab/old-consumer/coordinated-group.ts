/**
 * A broker-coordinated group, as used since Kafka 0.9. The coordinator sends the member list to the group leader, the
 * leader computes all assignments, and each member receives its own in the SyncGroup response.
 *
 *     stop reading ─▶ commit ─▶ JoinGroup ─▶ SyncGroup ─▶ OffsetFetch ─▶ read until a heartbeat returns an error
 */
import { bytesTotal } from "../../../platform/base/bytes.js";
import { override } from "../../../platform/base/method-override-proxy.js";
import { BrokerClient } from "../../../client/connection/broker-client.js";
import { errorName } from "../../../protocol/wire/errors.js";
import {
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
} from "../../../protocol/wire/internal/consumer-protocol.js";
import { decodeVersioned, encodeVersioned } from "../../../protocol/wire/internal/version-prefix.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "../../../protocol/wire/messages/08-offset-commit.js";
import { OffsetFetchRequest, OffsetFetchResponse } from "../../../protocol/wire/messages/09-offset-fetch.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../protocol/wire/messages/10-find-coordinator.js";
import { JoinGroupRequest, JoinGroupResponse } from "../../../protocol/wire/messages/11-join-group.js";
import { HeartbeatRequest, HeartbeatResponse } from "../../../protocol/wire/messages/12-heartbeat.js";
import { LeaveGroupRequest, LeaveGroupResponse } from "../../../protocol/wire/messages/13-leave-group.js";
import { SyncGroupRequest, SyncGroupResponse } from "../../../protocol/wire/messages/14-sync-group.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../protocol/wire/messages/19-create-topics.js";
import { DescribeQuorumRequest, DescribeQuorumResponse } from "../../../protocol/wire/messages/55-describe-quorum.js";
import type { Connection, Remote } from "../../../platform/world/network.js";
import type { World } from "../../../platform/world/world.js";
import type { Counts, Group, Member } from "./measure-rebalance-cost.js";
import { OwnershipHistory, type Positions, rangesOf } from "./ownership-history.js";

const TOPIC = "orders";
const GROUP = { groupId: "readers" };
const PROTOCOL = { protocolType: "consumer", protocolName: "range" };
const REBALANCE_TIMEOUT_MS = 20_000;
const RETRY_MS = 100;
const CLIENT = {
  ...{ clientId: "kontiki-lab", software: { name: "kontiki-lab", version: "1" } },
  timeoutMs: 60_000, // longer than a member waits in JoinGroup
};
/** The newest API versions that take a single group, and topic names instead of topic ids. */
const FIND_NEWEST = 3;
const COMMIT_NEWEST = 9;
const FETCH_NEWEST = 7;

export class CoordinatedGroup implements Group {
  readonly ownerships: OwnershipHistory;
  readonly assignedFor: string[] = [];
  readonly tally = { rebalances: 0, failed: 0, gaveUp: 0, requests: 0, sentBytes: 0, receivedBytes: 0 };

  private constructor(
    readonly world: World,
    readonly broker: Remote,
    readonly admin: BrokerClient,
    readonly partitions: readonly number[],
    readonly sessionMs: number,
  ) {
    this.ownerships = new OwnershipHistory(world.clock);
  }

  /** Creates the topic, and waits for the coordinator. */
  static async prepare(world: World, broker: Remote, partitions: number, sessionMs: number): Promise<CoordinatedGroup> {
    const admin = await BrokerClient.open(world, broker, CLIENT);
    const { topics } = await admin.request(CreateTopicsRequest, CreateTopicsResponse, {
      topics: [{ name: TOPIC, numPartitions: partitions, replicationFactor: -1, assignments: [], configs: [] }],
    });
    const error = errorName(topics[0]?.errorCode ?? 0);
    if (error !== "NONE") throw new Error(`topic ${TOPIC} could not be created: ${error}`);
    const find = { key: GROUP.groupId, keyType: 0 };
    while ((await admin.request(FindCoordinatorRequest, FindCoordinatorResponse, find, FIND_NEWEST)).errorCode !== 0)
      await world.clock.sleep(RETRY_MS);
    const ids = Array.from({ length: partitions }, (_, partition) => partition);
    return new CoordinatedGroup(world, broker, admin, ids, sessionMs);
  }

  async join(): Promise<Member> {
    return new CoordinatedMember(this, await this.#connect());
  }

  /**
   * Quorum writes are counted from the metadata log's high watermark. Members never contact the controllers directly.
   */
  async counts(): Promise<Counts> {
    const { topics } = await this.admin.request(DescribeQuorumRequest, DescribeQuorumResponse, {
      topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
    });
    const writes = Number(topics[0]?.partitions[0]?.highWatermark ?? 0);
    return { ...this.tally, writes, reads: null, watchEvents: null };
  }

  /** Opens a connection that counts a member's traffic. The client sends each request in a single write. */
  #connect(): Promise<BrokerClient> {
    const { tally } = this;
    const { network, clock, random } = this.world;
    const counted = (connection: Connection): Connection =>
      override(connection, {
        onData: (callback) =>
          connection.onData((chunk) => {
            tally.receivedBytes += chunk.length;
            callback(chunk);
          }),
        write(parts, release) {
          tally.requests++;
          tally.sentBytes += bytesTotal(parts);
          return connection.write(parts, release);
        },
      });
    const counting = override(network, { connect: async (options) => counted(await network.connect(options)) });
    return BrokerClient.open({ clock, random, network: counting }, this.broker, CLIENT);
  }
}

class CoordinatedMember implements Member {
  readonly name: string;
  #id = "";
  #generation = -1;
  #isGone = false;

  constructor(
    readonly group: CoordinatedGroup,
    readonly client: BrokerClient,
  ) {
    this.name = group.world.random.uuid();
    group.world.own(this.#run(), "a member with a coordinator");
  }

  commit(): Promise<void> {
    return this.#commit(this.group.ownerships.positions(this.name));
  }

  async leave(): Promise<void> {
    this.#isGone = true;
    await this.#commit(this.group.ownerships.end(this.name));
    const members = [{ memberId: this.#id }];
    await this.client.request(LeaveGroupRequest, LeaveGroupResponse, { ...GROUP, members });
    this.client.close();
  }

  crash(): void {
    this.#isGone = true;
    this.group.ownerships.end(this.name);
    this.client.close();
  }

  async #run(): Promise<void> {
    try {
      while (!this.#isGone) await this.#takePart();
    } catch (error) {
      if (!this.#isGone) throw error; // after leaving, in-flight requests fail as the connection closes
    }
  }

  /** Takes part in one generation of the group. */
  async #takePart(): Promise<void> {
    const { world, tally, ownerships, sessionMs } = this.group;
    tally.rebalances++;
    let share = await this.#join();
    while (share === null && !this.#isGone) {
      tally.failed++;
      await world.clock.sleep(RETRY_MS);
      share = await this.#join();
    }
    const offsets = await this.#committed(share ?? []);
    if (!this.#isGone) ownerships.begin(this.name, offsets);
    do await world.clock.sleep(sessionMs / 3);
    while (!this.#isGone && (await this.#heartbeat()));
    if (!this.#isGone) await this.#commit(ownerships.end(this.name));
  }

  /** @returns the assigned partitions, or null if the member must rejoin */
  async #join(): Promise<readonly number[] | null> {
    const metadata = encodeVersioned(ConsumerProtocolSubscription, 0, { topics: [TOPIC] });
    const joined = await this.client.request(JoinGroupRequest, JoinGroupResponse, {
      ...{ ...GROUP, memberId: this.#id, protocolType: PROTOCOL.protocolType },
      ...{ sessionTimeoutMs: this.group.sessionMs, rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS },
      protocols: [{ name: PROTOCOL.protocolName, metadata }],
    });
    const error = errorName(joined.errorCode);
    if (error === "NONE" || error === "MEMBER_ID_REQUIRED") this.#id = joined.memberId;
    if (error === "MEMBER_ID_REQUIRED") return this.#join(); // retry with the assigned member id
    if (!this.#isAccepted(joined.errorCode)) return null;
    this.#generation = joined.generationId;
    const synced = await this.client.request(SyncGroupRequest, SyncGroupResponse, {
      ...{ ...GROUP, ...PROTOCOL, generationId: this.#generation, memberId: this.#id },
      assignments: joined.leader === this.#id ? this.#assign(joined.members.map(({ memberId }) => memberId)) : [],
    });
    if (!this.#isAccepted(synced.errorCode)) return null;
    if (synced.assignment.length === 0) return [];
    const assigned = decodeVersioned(ConsumerProtocolAssignment, synced.assignment, "read-last");
    return assigned.assignedPartitions.flatMap(({ partitions }) => partitions);
  }

  #assign(members: readonly string[]): { readonly memberId: string; readonly assignment: Uint8Array }[] {
    const sorted = [...members].sort();
    this.group.assignedFor.push(sorted.join(" "));
    const ranges = rangesOf(this.group.partitions, members.length);
    return sorted.map((memberId, i) => {
      const assignedPartitions = [{ topic: TOPIC, partitions: [...(ranges[i] ?? [])] }];
      return { memberId, assignment: encodeVersioned(ConsumerProtocolAssignment, 0, { assignedPartitions }) };
    });
  }

  /** @returns false if the member must rejoin */
  async #heartbeat(): Promise<boolean> {
    const member = { ...GROUP, generationId: this.#generation, memberId: this.#id };
    return this.#isAccepted((await this.client.request(HeartbeatRequest, HeartbeatResponse, member)).errorCode);
  }

  #isAccepted(errorCode: number): boolean {
    if (errorName(errorCode) === "UNKNOWN_MEMBER_ID") this.#id = ""; // joins as a new member
    return errorCode === 0;
  }

  async #committed(share: readonly number[]): Promise<Positions> {
    const request = { ...GROUP, topics: [{ name: TOPIC, partitionIndexes: [...share] }] };
    const { topics } = await this.client.request(OffsetFetchRequest, OffsetFetchResponse, request, FETCH_NEWEST);
    const found = topics.flatMap(({ partitions }) => partitions);
    return new Map(found.map((one) => [one.partitionIndex, Math.max(0, Number(one.committedOffset))]));
  }

  async #commit(positions: Positions): Promise<void> {
    if (positions.size === 0) return;
    const partitions = [...positions].map(([partitionIndex, offset]) => ({
      ...{ partitionIndex, committedOffset: BigInt(offset), committedMetadata: "" },
    }));
    const member = { ...GROUP, generationIdOrMemberEpoch: this.#generation, memberId: this.#id };
    const request = { ...member, topics: [{ name: TOPIC, partitions }] };
    await this.client.request(OffsetCommitRequest, OffsetCommitResponse, request, COMMIT_NEWEST);
  }
}
