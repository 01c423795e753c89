/**
 * Tracks the partitions of fetch sessions (KIP-227), because an incremental Fetch covers all of them but lists only the
 * changed ones.
 */
import { NO_UUID, type Uuid } from "../../../platform/base/branded-id-types.js";
import { isFlexible } from "../../../protocol/wire/frame.js";
import type { LazyRequest } from "./lazy-request.js";
import type { Naming, Target } from "./find-and-edit-resources.js";

/** Exceeds the default session cache size of five brokers combined. Beyond it, the oldest session is evicted. */
const SESSIONS_MAX = 10_000;
const SESSIONS_SINCE = 7;

interface Topic {
  readonly topic: string;
  readonly topicId: Uuid;
}
type Partitions = Map<string, Topic & { readonly partition: number }>;

export class FetchSessions {
  readonly #sessions = new Map<string, Partitions>();

  constructor(private readonly naming: Naming) {}

  /** Returns the partitions that an incremental Fetch covers, or null unless it continues a known session. */
  targetsOf(request: LazyRequest, broker: string): readonly Target[] | null {
    const known = this.#continued(request, broker);
    if (known === undefined) return null;
    const targets = Array.from(apply(request, new Map(known)).values(), ({ topic, topicId, partition }) => {
      if (topicId === NO_UUID) return { depth: 2, topic, partition };
      const name = this.naming.topicName(topicId);
      return { depth: 2, topicId, partition, ...(name !== null && { topic: name }) };
    });
    return targets.length > 0 ? targets : null;
  }

  /** @param response the broker's response, without the length prefix */
  onResponse(request: LazyRequest, response: Buffer, broker: string): void {
    if (request.api !== "Fetch" || request.version < SESSIONS_SINCE) return;
    // The session id follows the correlation id, empty tagged fields (if flexible), throttle time and error code.
    const id = response.readInt32BE(isFlexible(request.header.apiKey, request.version) ? 11 : 10);
    if (id === 0) return;
    const key = `${broker}/${id}`;
    const partitions = apply(request, this.#continued(request, broker) ?? (new Map() as Partitions));
    this.#sessions.delete(key);
    this.#sessions.set(key, partitions);
    const [oldest] = this.#sessions.keys();
    if (oldest !== undefined && this.#sessions.size > SESSIONS_MAX) this.#sessions.delete(oldest);
  }

  #continued(request: LazyRequest, broker: string): Partitions | undefined {
    const fetch = request.as("Fetch");
    return fetch === null || fetch.sessionEpoch <= 0 ? undefined : this.#sessions.get(`${broker}/${fetch.sessionId}`);
  }
}

function apply(request: LazyRequest, session: Partitions): Partitions {
  const { topics = [], forgottenTopicsData = [] } = request.as("Fetch") ?? {};
  const keyOf = ({ topic, topicId }: Topic, partition: number) => `${topic}/${topicId}/${partition}`;
  for (const one of forgottenTopicsData) for (const partition of one.partitions) session.delete(keyOf(one, partition));
  for (const { topic, topicId, partitions } of topics)
    for (const { partition } of partitions)
      session.set(keyOf({ topic, topicId }, partition), { topic, topicId, partition });
  return session;
}
