/**
 * A rebalance that does not end, as the members see it. The coordinator knows nothing of it.
 *
 *   classic    Heartbeat and SyncGroup get REBALANCE_IN_PROGRESS; the JoinGroup that follows is held in front of the broker
 *   KIP-848    heartbeats get an empty assignment; the first one after the fault gets the real one
 */
import type { ConsumerGroupHeartbeatResponse } from "../../../protocol/wire/messages/68-consumer-group-heartbeat.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import { keyOf } from "./members.js";
import { type Request, withoutLength } from "./request.js";

/** So that members go on soon after the fault. Our broker does the same for members that wait for partitions. */
const WAITING_INTERVAL_MS = 500;

export class Rebalances {
  /** Of members of the consumer protocol. A broker sends an assignment only when it changes. */
  readonly #assignments = new Map<
    string,
    { real: ConsumerGroupHeartbeatResponse["assignment"]; isWithheld: boolean }
  >();

  /** The response that the client gets in place of the broker's. To be called for every response. */
  respond(request: Request, response: Buffer, { isEndless }: { readonly isEndless: boolean }): Buffer {
    if (request.api === "ConsumerGroupHeartbeat") return this.#withhold(request, response, isEndless);
    if (!isEndless || request.api === "JoinGroup") return response;
    const isRefused = request.readResponse(withoutLength(response))?.["errorCode"] !== 0;
    return isRefused ? response : request.respond({ errorCode: errorCode("REBALANCE_IN_PROGRESS") });
  }

  #withhold(request: Request, response: Buffer, isEndless: boolean): Buffer {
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
