/**
 * Sends a share group member's heartbeats and tracks its assignment. While the coordinator is unavailable, the member
 * keeps its last assignment.
 */
import type { BrokerClient } from "../connection/broker-client.js";
import { remedyFor } from "../connection/retriable.js";
import { errorName } from "../../protocol/wire/errors.js";
import { FindCoordinatorRequest, FindCoordinatorResponse } from "../../protocol/wire/messages/10-find-coordinator.js";
import {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from "../../protocol/wire/messages/76-share-group-heartbeat.js";
import { brokerError, commandText, connectionError, rejectionText } from "./error-messages.js";
import type { BrokerConnections } from "./broker-connections.js";
import { type Context, OutageTracker } from "./outage-tracker.js";
import { QueueError } from "./queue-error.js";

const REQUEST_MS = 10_000;
const JOIN = 0;
const LEAVE = -1;

export type Assignment = NonNullable<ShareGroupHeartbeatResponse["assignment"]>["topicPartitions"];

export class Membership {
  readonly id: string;
  assignment: Assignment = [];
  #epoch = JOIN;
  #coordinator: BrokerClient | null = null;
  #isLeaving = false;
  #topics: readonly string[];
  /** The subscription that the coordinator has confirmed. */
  #subscribed: readonly string[] | null = null;
  #endPause: () => void = () => undefined;

  constructor(
    private readonly context: Context,
    private readonly brokers: BrokerConnections,
    private readonly onAssignment: () => void,
  ) {
    this.id = context.world.random.uuid();
    this.#topics = context.settings.topics;
  }

  async run(): Promise<void> {
    const { world, settings } = this.context;
    const [outage, unassigned] = [new OutageTracker(this.context), new OutageTracker(this.context)];
    // A member without topics cannot join, and need not.
    while (!this.#isLeaving && (this.#epoch !== JOIN || this.#topics.length > 0)) {
      const topics = this.#topics;
      let pauseMs: number;
      try {
        pauseMs = await this.#heartbeat();
        outage.end();
        // A new group's partitions are assigned shortly after the join, so poll sooner than the heartbeat interval.
        if (this.assignment.length >= topics.length) unassigned.end();
        else pauseMs = Math.min(pauseMs, unassigned.failed(null));
      } catch (error) {
        pauseMs = outage.failed(connectionError(error, `the coordinator of group ${settings.group}`, settings));
      }
      if (topics !== this.#topics) continue;
      await new Promise<void>((resolve) => {
        const timer = world.clock.after(pauseMs, resolve);
        this.#endPause = () => (timer.cancel(), resolve());
      });
    }
  }

  /**
   * Clears the subscription but stays in the group, so that its offsets cannot be reset while jobs are still running.
   */
  unsubscribe(): void {
    this.#topics = [];
    this.#endPause();
  }

  /** Leaves the group. If the request fails, the member remains until its session times out. */
  async leave(): Promise<void> {
    const { settings } = this.context;
    this.#isLeaving = true;
    if (this.#coordinator === null) return;
    try {
      const coordinator = await this.#connected();
      const request = { groupId: settings.group, memberId: this.id, memberEpoch: LEAVE };
      await coordinator.request(ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, request);
    } catch (error) {
      connectionError(error, "", settings);
    }
  }

  /** @returns the delay until the next heartbeat */
  async #heartbeat(): Promise<number> {
    const { settings } = this.context;
    const isNew = this.#coordinator?.isOpen !== true;
    const coordinator = await this.#connected();
    const topics = this.#topics;
    if (this.#isLeaving || (this.#epoch === JOIN && topics.length === 0)) return 0;
    const response = await coordinator.request(ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, {
      groupId: settings.group,
      memberId: this.id,
      memberEpoch: this.#epoch,
      // Sending the subscription makes the coordinator return the full assignment.
      subscribedTopicNames: isNew || this.#epoch === JOIN || topics !== this.#subscribed ? topics : null,
    });
    const error = errorName(response.errorCode);
    if (error === "NONE") {
      [this.#epoch, this.#subscribed] = [response.memberEpoch, topics];
      if (response.assignment !== null) {
        this.assignment = response.assignment.topicPartitions.filter(({ partitions }) => partitions.length > 0);
        this.onAssignment();
      }
      return response.heartbeatIntervalMs;
    }
    if (this.#epoch === JOIN && (error === "GROUP_ID_NOT_FOUND" || error === "INCONSISTENT_GROUP_PROTOCOL"))
      throw new QueueError(
        "refused",
        `${settings.group} is a group of another type: choose another name, because an application may store its offsets in that group; ${commandText("groups describe", settings.group)} shows them (${rejectionText(response)})`,
      );
    if (error === "UNKNOWN_MEMBER_ID" || error === "FENCED_MEMBER_EPOCH" || error === "GROUP_ID_NOT_FOUND")
      this.#epoch = JOIN;
    if (remedyFor(error) === "find-coordinator") coordinator.connection.close();
    throw brokerError(response, settings, settings.topics);
  }

  async #connected(): Promise<BrokerClient> {
    if (this.#coordinator?.isOpen === true) return this.#coordinator;
    const { settings } = this.context;
    const { coordinators } = await this.brokers.lookUp((client) =>
      client.request(FindCoordinatorRequest, FindCoordinatorResponse, { coordinatorKeys: [settings.group] }),
    );
    const [found] = coordinators;
    if (found === undefined || found.errorCode !== 0)
      throw brokerError(found ?? { errorCode: -1 }, settings, settings.topics);
    return (this.#coordinator = await this.brokers.open(found, REQUEST_MS));
  }
}
