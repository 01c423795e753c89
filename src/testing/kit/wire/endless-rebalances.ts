/**
 * Simulates an endless rebalance for group members, without involving the coordinator.
 *
 * - Classic groups: Heartbeat and SyncGroup return REBALANCE_IN_PROGRESS, and the next JoinGroup is held back.
 * - KIP-848 groups: heartbeats return an empty assignment. The first heartbeat after the fault returns the real one.
 */
import type { ConsumerGroupHeartbeatResponse } from "../../../protocol/wire/messages/68-consumer-group-heartbeat.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import { keyOf } from "./member-tracker.js";
import { type LazyRequest, withoutLength } from "./lazy-request.js";

/**
 * A short heartbeat interval, so that members resume soon after the fault. The broker does the same for members that
 * are waiting for partitions.
 */
const WAITING_INTERVAL_MS = 500;

export class EndlessRebalances {
  /**
   * The real assignments of KIP-848 members. They are saved because a broker sends an assignment only when it changes.
   */
  readonly #assignments = new Map<
    string,
    { real: ConsumerGroupHeartbeatResponse["assignment"]; isWithheld: boolean }
  >();

  /** Returns the response to send instead of the broker's. Must be called for every response. */
  respond(request: LazyRequest, response: Buffer, { isEndless }: { readonly isEndless: boolean }): Buffer {
    if (request.api === "ConsumerGroupHeartbeat") return this.#withhold(request, response, isEndless);
    if (!isEndless || request.api === "JoinGroup") return response;
    const hasError = request.readResponse(withoutLength(response))?.["errorCode"] !== 0;
    return hasError ? response : request.respond({ errorCode: errorCode("REBALANCE_IN_PROGRESS") });
  }

  #withhold(request: LazyRequest, response: Buffer, isEndless: boolean): Buffer {
    const body = request.responseAs("ConsumerGroupHeartbeat", withoutLength(response));
    const key = keyOf(request, body?.memberId ?? undefined);
    if (body?.errorCode !== 0 || key === null) return response;
    if (body.memberEpoch < 0) {
      this.#assignments.delete(key);
      return response;
    }
    const before = this.#assignments.get(key);
    const real = body.assignment ?? before?.real ?? null;
    this.#assignments.set(key, { real, isWithheld: isEndless });
    if (!isEndless) return before?.isWithheld === true ? request.respond({ ...body, assignment: real }) : response;
    const heartbeatIntervalMs = Math.min(body.heartbeatIntervalMs, WAITING_INTERVAL_MS);
    return request.respond({ ...body, heartbeatIntervalMs, assignment: { topicPartitions: [] } });
  }
}
