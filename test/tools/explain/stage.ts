/**
 * Three nodes in simulated time, with clients that produce and consume at a given rate, and helpers that run `explain`.
 */
import { execFileSync } from "node:child_process";
import { expect, onTestFinished, vi } from "vitest";
import { nullOnError } from "../../../src/client/cluster/errors.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { listTopicOffsets } from "../../../src/client/admin/list-offsets.js";
import { explainGroup, explainPartition } from "../../../src/tools/explain/explain.js";
import { rebalancesAt } from "../../../src/tools/explain/read-rebalance-history.js";
import { explanationText } from "../../../src/tools/explain/format-diagnosis.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import type { CommandResult } from "../../../src/tools/common/command-result.js";
import { makeProgram } from "../../../src/cli/program.js";
import * as running from "../../../src/cli/run-cluster-command.js";
import * as devCluster from "../../../src/tools/common/find-dev-cluster.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { ConsumerProtocolAssignment } from "../../../src/protocol/wire/internal/consumer-protocol.js";
import { decodeVersioned, encodeVersioned } from "../../../src/protocol/wire/internal/version-prefix.js";
import { ProduceRequest, ProduceResponse } from "../../../src/protocol/wire/messages/00-produce.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "../../../src/protocol/wire/messages/08-offset-commit.js";
import { JoinGroupRequest, JoinGroupResponse } from "../../../src/protocol/wire/messages/11-join-group.js";
import { HeartbeatRequest, HeartbeatResponse } from "../../../src/protocol/wire/messages/12-heartbeat.js";
import { LeaveGroupRequest, LeaveGroupResponse } from "../../../src/protocol/wire/messages/13-leave-group.js";
import { SyncGroupRequest, SyncGroupResponse } from "../../../src/protocol/wire/messages/14-sync-group.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../src/protocol/wire/messages/19-create-topics.js";
import { BrokerClient } from "../../../src/client/connection/broker-client.js";
import { type BatchOptions, buildBatch } from "../../../src/protocol/records/build-batch.js";
import type { Cause, Explanation } from "../../../src/protocol/reports/diagnosis-types.js";
import { LiveCluster } from "../../node/live-cluster.js";
import { subscription } from "../../broker/groups/sim.js";

/** The limit for a response in simulated time, whatever the fault. */
const ANSWER_MAX_MS = 6_000;
/** The last API versions that use topic names. */
const [PRODUCE_VERSION, COMMIT_VERSION] = [12, 9];

export const GROUP = "billing";

export class Stage extends LiveCluster {
  /** @param topics the replicas of each partition */
  static async with(
    topics: { readonly [name: string]: readonly (readonly number[])[] },
    config: { readonly [name: string]: string } = {},
    settings: { readonly [name: string]: string } = {},
  ): Promise<Stage> {
    const stage = new Stage(3, {
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.num.partitions": "1",
      "group.initial.rebalance.delay.ms": "100",
      "auto.leader.rebalance.enable": "false",
      ...settings,
    });
    stage.sim.onHalt = () => undefined;
    onTestFinished(async () => {
      expect(stage.faults).toEqual([]);
      await stage.end();
    });
    await stage.start();
    const wanted = Object.entries(topics).map(([name, partitions]) => ({
      name,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: partitions.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
      configs: Object.entries(config).map(([setting, value]) => ({ name: setting, value })),
    }));
    await stage.ask((client) =>
      client.ask(CreateTopicsRequest, CreateTopicsResponse, { topics: wanted, timeoutMs: 5_000 }),
    );
    await stage.sim.sleep(500);
    return stage;
  }

  machine(id: number) {
    return this.cluster.node(id).machine;
  }

  /** @param ids the bootstrap servers */
  async ask<T>(run: (client: KafkaClient) => Promise<T>, ids: readonly number[] = [1, 2, 3]): Promise<T> {
    const bootstrap = ids.flatMap((id) => this.cluster.bootstrap[id - 1] ?? []);
    const client = await KafkaClient.connect(this.world, bootstrap, 30_000);
    return run(client).finally(() => client.close());
  }

  /** Runs a command that was given as advice, through the real command line and on this cluster. */
  async follow(command: string | null | undefined): Promise<CommandResult> {
    const [, ...words] = execFileSync("sh", ["-c", `printf '%s\\n' ${command}`], { encoding: "utf8" })
      .trimEnd()
      .split("\n");
    let result: CommandResult = { text: "no result", data: null, exitCode: 1 };
    const failed = (error: unknown): CommandResult => ({ text: String(error), data: null, exitCode: 1 });
    const loading = <T>(work: Promise<T>) => (this.sim.holdUntil(vi.dynamicImportSettled()), work);
    const spies = [
      // Mocked, because simulated time would keep running during its real I/O.
      vi.spyOn(devCluster, "reviveAdvice").mockResolvedValue(null),
      vi
        .spyOn(running, "withCluster")
        .mockImplementation((_options, _needs, run) => this.ask((client) => loading(run(client))).catch(failed)),
      vi.spyOn(running, "show").mockImplementation((_options, shown) => Promise.resolve(void (result = shown))),
    ];
    await loading(makeProgram().parseAsync(words, { from: "user" })).finally(() =>
      spies.forEach((one) => one.mockRestore()),
    );
    return result;
  }

  partition(topic: string, ids?: readonly number[]): Promise<Explanation> {
    return this.#explained((client) => explainPartition(client, { topic, partition: 0 }), ids);
  }

  group(): Promise<Explanation> {
    return this.#explained((client) => explainGroup(client, GROUP));
  }

  async #explained(run: (client: KafkaClient) => Promise<Explanation>, ids?: readonly number[]): Promise<Explanation> {
    const begunMs = this.sim.nowMs;
    const explanation = await this.ask(run, ids);
    expect(this.sim.nowMs - begunMs).toBeLessThan(ANSWER_MAX_MS);
    if (process.env["EXPLAIN_PRINT"]) console.log(`${explanationText(explanation)}\n[${this.sim.nowMs - begunMs} ms]`);
    return explanation;
  }

  /** Writes one batch. @returns the error */
  write(
    topic: string,
    count: number,
    more: {
      partition?: number;
      acks?: number;
      transactionalId?: string;
      ageMs?: number;
      version?: number;
    } & BatchOptions = {},
  ) {
    const { partition = 0, acks = -1, transactionalId = null, ageMs = 0, version = PRODUCE_VERSION, ...batch } = more;
    const record = { key: null, value: Buffer.alloc(20, "r"), timestamp: Math.floor(this.wallMs) - ageMs };
    const records = buildBatch(
      Array.from({ length: count }, () => record),
      batch,
    );
    const topicData = [{ name: topic, partitionData: [{ index: partition, records }] }];
    return this.withClient(this.leaderOf(topic, partition) ?? 1, async (leader) => {
      const request = { transactionalId, acks, timeoutMs: 8_000, topicData };
      const { responses } = await leader.ask(ProduceRequest, ProduceResponse, request, version);
      return errorName(responses[0]?.partitionResponses[0]?.errorCode ?? -1);
    });
  }

  /** Produces to each partition at its rate, in records per second. */
  async produce(topic: string, rates: readonly number[], seconds: number, ageMs = 0): Promise<void> {
    for (let i = 0; i < seconds; i++)
      await Promise.all([
        this.sim.sleep(1_000),
        ...rates.map((count, partition) => (count === 0 ? null : this.write(topic, count, { partition, ageMs }))),
      ]);
  }

  /** Commits as a client that is not a group member. */
  async commit(topic: string, offset: number): Promise<void> {
    const error = await this.ask((client) =>
      withCoordinator(client, GROUP, async (at) => {
        await rebalancesAt(at, GROUP); // waits until the coordinator has loaded
        return commit(at, { memberId: "", generation: -1 }, topic, new Map([[0, offset]]));
      }),
    );
    expect(error).toBe("NONE");
  }

  /** Members of the classic protocol, by client id, with the records that each can handle in a second. */
  async members(topic: string, paces: { readonly [name: string]: number }): Promise<readonly Member[]> {
    const address = await this.ask((client) =>
      withCoordinator(client, GROUP, (at) => rebalancesAt(at, GROUP).then(() => at.address)),
    );
    const members = Object.entries(paces).map(([name, pace]) => new Member(this, name, topic, pace));
    for (const member of members) this.world.own(member.run(address), "a member");
    await this.until("the members have joined", () => members.every(({ generation }) => generation > 0));
    return members;
  }
}

async function commit(
  at: Pick<KafkaClient, "ask">,
  { memberId, generation }: Pick<Member, "memberId" | "generation">,
  name: string,
  offsets: ReadonlyMap<number, number>,
) {
  const partitions = [...offsets].map(([partitionIndex, offset]) => ({
    partitionIndex,
    committedOffset: BigInt(offset),
  }));
  const request = { groupId: GROUP, memberId, generationIdOrMemberEpoch: generation, topics: [{ name, partitions }] };
  const { topics } = await at.ask(OffsetCommitRequest, OffsetCommitResponse, request, COMMIT_VERSION);
  return errorName(topics[0]?.partitions[0]?.errorCode ?? 0);
}

/** A group member that sends a heartbeat once a second, and commits what it has read, up to the last stable offset. */
export class Member {
  memberId = "";
  generation = 0;
  /** blocked: the member sends heartbeats, but does not poll. dead: it does neither. */
  state: "working" | "blocked" | "dead" = "working";
  positions = new Map<number, number>();

  constructor(
    readonly stage: Stage,
    readonly name: string,
    readonly topic: string,
    public pace: number,
  ) {}

  async run(address: KafkaClient["address"]): Promise<void> {
    const options = { clientId: this.name, software: { name: "test", version: "1" }, timeoutMs: 120_000 };
    const broker = await BrokerClient.open(this.stage.world, address, options, 5_000);
    const at = { ask: broker.request.bind(broker) };
    await this.#join(at);
    while (this.state !== "dead") {
      const me = { groupId: GROUP, memberId: this.memberId, generationId: this.generation };
      const { errorCode } = await at.ask(HeartbeatRequest, HeartbeatResponse, me);
      if (this.state === "working") await (errorCode === 0 ? this.#work(at) : this.#join(at));
      await this.stage.world.clock.sleep(1_000);
    }
  }

  async leave(reason: string): Promise<void> {
    this.state = "dead";
    const request = { groupId: GROUP, members: [{ memberId: this.memberId, reason }] };
    await this.stage.ask((client) =>
      withCoordinator(client, GROUP, (at) => at.ask(LeaveGroupRequest, LeaveGroupResponse, request)),
    );
  }

  async #work(at: Pick<KafkaClient, "ask">): Promise<void> {
    for (const [partition, position] of this.positions) {
      const read = (leader: KafkaClient) =>
        listTopicOffsets(leader, this.topic, [partition], "latest", { committed: true });
      const ends = await nullOnError(this.stage.withClient(this.stage.leaderOf(this.topic, partition) ?? 1, read));
      this.positions.set(
        partition,
        Math.min(ends?.get(partition) ?? position, position + this.pace / this.positions.size),
      );
    }
    await commit(at, this, this.topic, this.positions);
  }

  /** The group leader assigns the partitions in the order of the members' names. */
  async #join(at: Pick<KafkaClient, "ask">): Promise<void> {
    const { topic } = this;
    const joined = await at.ask(JoinGroupRequest, JoinGroupResponse, {
      groupId: GROUP,
      memberId: this.memberId,
      sessionTimeoutMs: 30_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: "consumer",
      protocols: [{ name: "range", metadata: subscription(topic) }],
    });
    this.memberId = joined.memberId;
    if (errorName(joined.errorCode) === "MEMBER_ID_REQUIRED") return this.#join(at);
    const all = Array.from({ length: this.stage.image.topic(topic)?.partitionCount ?? 0 }, (_, i) => i);
    const assignments = joined.members
      .map(({ memberId }) => memberId)
      .sort()
      .map((memberId, i, ids) => {
        const assignedPartitions = [{ topic, partitions: all.filter((partition) => partition % ids.length === i) }];
        return { memberId, assignment: encodeVersioned(ConsumerProtocolAssignment, 0, { assignedPartitions }) };
      });
    const request = { groupId: GROUP, memberId: this.memberId, generationId: joined.generationId, assignments };
    const { errorCode, assignment } = await at.ask(SyncGroupRequest, SyncGroupResponse, request);
    if (errorCode !== 0) return;
    const [own] = decodeVersioned(ConsumerProtocolAssignment, assignment, "read-last").assignedPartitions;
    this.positions = new Map(own?.partitions.map((partition) => [partition, this.positions.get(partition) ?? 0]));
    this.generation = joined.generationId;
  }
}

/** Expects exactly these causes, in this order. */
export function expectCauses(explanation: Explanation, ...causes: readonly Cause[]): void {
  expect(
    [explanation, ...explanation.also].map(({ cause }) => cause),
    explanationText(explanation),
  ).toEqual(causes);
}
