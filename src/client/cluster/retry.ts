/** Retries of what a command may repeat: leaders, coordinators and controllers move. */
import type { Clock } from "../../platform/world/clock.js";
import { type ClusterConnections, type KafkaClient, withConnections } from "./kafka-client.js";
import { Retriable } from "./errors.js";
import { PAUSE_MS } from "./topic-leaders.js";

/** Coordinators move like leaders, and the first one of a cluster waits for its internal topic. */
const MOVING_MS = 5_000;

export function retryWhileMoving<T>(client: KafkaClient, attempt: () => Promise<T>): Promise<T> {
  return retryFor(client.reach.clock, { forMs: MOVING_MS, everyMs: PAUSE_MS }, attempt, () => client.ended);
}

/** Asks every broker, and does so again for a while if that fails. */
export function withAllBrokers<T>(
  client: KafkaClient,
  run: (connections: ClusterConnections) => Promise<T>,
): Promise<T> {
  return retryWhileMoving(client, () => withConnections(client, run));
}

/** @throws the error of the last attempt once the time is over, or at once if it is not Retriable */
export async function retryFor<T>(
  clock: Clock,
  { forMs, everyMs }: { readonly forMs: number; readonly everyMs: number },
  attempt: () => Promise<T>,
  isHopeless: () => boolean = () => false,
): Promise<T> {
  const untilMs = clock.nowMs() + forMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof Retriable) || isHopeless() || clock.nowMs() >= untilMs) throw error;
      await clock.sleep(everyMs);
    }
  }
}
