/** Simulates streams groups behind their APIs, with leader changes and members that send what the test specifies. */
import { uuidFromBytes } from "../../../../src/platform/base/branded-id-types.js";
import { streamsGroupHeartbeat } from "../../../../src/broker/server/api/88-streams-group-heartbeat.js";
import { streamsGroupDescribe } from "../../../../src/broker/server/api/89-streams-group-describe.js";
import type { Handler } from "../../../../src/broker/server/api-handler-wrapper.js";
import type { BrokerServices } from "../../../../src/broker/server/api-handler-dependencies.js";
import { STATUS_CODES } from "../../../../src/broker/groups/streams/heartbeat-status-codes.js";
import { eachTask, fromTaskIds, keyOf, type TaskIds } from "../../../../src/broker/groups/streams/task-sets.js";
import { SHARE_GROUPS_LEVEL } from "../../../../src/controller/metadata/records.js";
import type { ErrorName } from "../../../../src/protocol/wire/errors.js";
import {
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from "../../../../src/protocol/wire/messages/88-streams-group-heartbeat.js";
import {
  StreamsGroupDescribeRequest,
  StreamsGroupDescribeResponse,
} from "../../../../src/protocol/wire/messages/89-streams-group-describe.js";
import type { Message } from "../../../../src/protocol/wire/message.js";
import { expectKnownErrors } from "../../server/error-table.js";
import { NO_AUDIT, requestContext } from "../../server/request-context.js";
import { GroupSim, named } from "../sim.js";

export type Said = Parameters<typeof StreamsGroupHeartbeatRequest.toBytes>[0];
export type SentTopology = NonNullable<Said["topology"]>;

const VERSION = 1;
const SETTINGS = {
  "group.streams.session.timeout.ms": 45_000,
  "group.streams.heartbeat.interval.ms": 5_000,
  "group.streams.assignment.interval.ms": 0,
  "group.streams.initial.rebalance.delay.ms": 0,
  "group.streams.num.standby.replicas": 0,
  "group.streams.max.standby.replicas": 2,
  "group.streams.max.size": 100,
};

/** Three stateful tasks on topic `t`. */
export const COUNTING: SentTopology = {
  subtopologies: [{ subtopologyId: "0", sourceTopics: ["t"], stateChangelogTopics: [{ name: "store" }] }],
};
const NO_TASKS = { activeTasks: [], standbyTasks: [], warmupTasks: [] };

export class StreamsSim extends GroupSim {
  #topicsMade = 0;
  #connections = 0;

  static override async started(settings: { readonly [name: string]: number } = {}): Promise<StreamsSim> {
    const sim = new StreamsSim({ ...SETTINGS, ...settings });
    sim.featureLevel = SHARE_GROUPS_LEVEL;
    sim.putTopic("store", 3);
    sim.make();
    sim.lead();
    await sim.clock.settle();
    return sim;
  }

  /** Creates or recreates a topic. */
  putTopic(name: string, partitions: number): void {
    const id = uuidFromBytes(Buffer.alloc(16, ++this.#topicsMade));
    this.topics = [...this.topics.filter((one) => one.name !== name), { name, id, partitions }];
  }

  connect(): number {
    return ++this.#connections;
  }

  heartbeat(said: Said, connection: number): Promise<StreamsGroupHeartbeatResponse> {
    return this.#ask(
      streamsGroupHeartbeat,
      StreamsGroupHeartbeatRequest,
      StreamsGroupHeartbeatResponse,
      said,
      connection,
    );
  }

  async describe(
    groupId = "g",
    includeTopologyDescription = false,
  ): Promise<StreamsGroupDescribeResponse["groups"][number]> {
    const body = { groupIds: [groupId], includeTopologyDescription };
    const answer = await this.answered(
      this.#ask(streamsGroupDescribe, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, body, 0),
    );
    const [group] = answer.groups;
    if (group === undefined) throw new Error("each group is answered");
    return group;
  }

  async answered<Answer>(asking: Promise<Answer>): Promise<Answer> {
    const answer = await this.now(asking);
    if (answer === "waits") throw new Error("it is answered at once");
    return answer;
  }

  async #ask<Q, QIn, R, RIn>(
    handler: Handler,
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    body: QIn,
    connection: number,
  ): Promise<R> {
    const bytes = request.toBytes(body, VERSION);
    const services = {
      audit: NO_AUDIT,
      groups: this.groups,
      quotas: { accountOf: () => null },
    } as unknown as BrokerServices; // these APIs use no more of it
    const context = requestContext(
      { authorizer: this.api.authorizer, clientId: "client", version: VERSION },
      { number: connection },
    );
    const answer = await handler.handle(services, bytes, context);
    bytes.fill(0xee); // a request's bytes are lent
    expectKnownErrors(request.key, VERSION, answer.body);
    return response.decode(response.toBytes(answer.body as RIn, VERSION), VERSION); // the handler's own response type, which its interface hides
  }
}

export const keysOf = (list: readonly TaskIds[]): readonly string[] => eachTask(fromTaskIds(list)).map(keyOf);

/** A stream thread, named after its process and thread number: "a0". */
export class Thread {
  epoch = 0;
  tasks: { readonly [role in keyof typeof NO_TASKS]: readonly TaskIds[] } = NO_TASKS;
  connection: number;
  last: StreamsGroupHeartbeatResponse | null = null;

  constructor(
    readonly sim: StreamsSim,
    readonly id: string,
    readonly onJoin: Said = {},
  ) {
    this.connection = sim.connect();
  }

  get active(): readonly string[] {
    return keysOf(this.tasks.activeTasks);
  }

  get standby(): readonly string[] {
    return keysOf(this.tasks.standbyTasks);
  }

  get statuses(): readonly string[] {
    const nameOf = (code: number) => Object.entries(STATUS_CODES).find(([, one]) => one === code)?.[0] ?? "";
    return (this.last?.status ?? []).map(({ statusCode }) => nameOf(statusCode));
  }

  get request(): Said {
    const joining = { topology: COUNTING, processId: this.id.slice(0, -1), rebalanceTimeoutMs: 20_000, ...this.onJoin };
    const member = { groupId: "g", memberId: this.id, memberEpoch: this.epoch, ...this.tasks };
    const endpointInformationEpoch = this.last?.endpointInformationEpoch ?? 0;
    return { ...member, endpointInformationEpoch, ...(this.epoch === 0 && joining) };
  }

  async beat(said: Said = {}): Promise<ErrorName> {
    return this.hear(await this.sim.answered(this.sim.heartbeat({ ...this.request, ...said }, this.connection)));
  }

  hear(answer: StreamsGroupHeartbeatResponse): ErrorName {
    if (named(answer) !== "NONE") return named(answer);
    const { activeTasks, standbyTasks, warmupTasks } = (this.last = answer);
    this.epoch = answer.memberEpoch;
    if (activeTasks && standbyTasks && warmupTasks) this.tasks = { activeTasks, standbyTasks, warmupTasks };
    if (this.epoch < 0) this.reset();
    return "NONE";
  }

  /** Drops all tasks. The next heartbeat rejoins the group. */
  reset(): void {
    this.epoch = 0;
    this.tasks = NO_TASKS;
  }
}

/** Enough heartbeats for every task to be revoked and assigned. */
export async function settle(...threads: readonly Thread[]): Promise<void> {
  for (let round = 0; round < 4; round++) for (const thread of threads) await thread.beat();
}
