/**
 * Produces dead letters with acks=all: to a replica on this broker directly, to another broker with Produce over a
 * link.
 */
import type { NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import { messagesOf } from "../../../protocol/wire/supported-apis.js";
import { errorName } from "../../../protocol/wire/errors.js";
import type { ReplicaManager } from "../../replication/replica-manager.js";
import { NODE } from "../../../protocol/security/principal.js";
import { takesLetters, type LetterPartition } from "../../share/dead-letters/destination.js";
import type { LetterProducer } from "../../share/dead-letters/writer.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import type { PeerLinks } from "./peer-links.js";

const VERSION = 13;
/** Long, because each retry after a timeout duplicates the dead letters. */
const TIMEOUT_MS = 30_000;
const DEADLINE_MS = TIMEOUT_MS + 2_000;
const OPTIONS = { acks: -1, timeoutMs: TIMEOUT_MS, zstd: true, transactionalId: null, internalTopics: false } as const;

export interface LetterProducerParts {
  readonly nodeId: NodeId;
  readonly coordination: Pick<BrokerServices["coordination"], "onImage">;
  readonly replicas: Pick<ReplicaManager, "produce">;
  readonly links: Pick<PeerLinks, "ask" | "renew">;
}

type Outcome = Awaited<ReturnType<LetterProducer["produce"]>>;

export class DeadLetterProducer implements LetterProducer {
  readonly #inFlight = new Set<{ readonly to: LetterPartition; readonly resolve: (outcome: Outcome) => void }>();

  constructor(readonly parts: LetterProducerParts) {
    // A broker that hangs does not close its connections.
    parts.coordination.onImage((image) => {
      for (const { to, resolve } of this.#inFlight)
        if (image.topicById(to.topicId)?.partition(to.partition)?.leader !== to.leader)
          resolve({ error: "NOT_LEADER_OR_FOLLOWER", message: null });
    });
  }

  async produce(to: LetterPartition, records: Uint8Array): Promise<Outcome> {
    if (to.leader === this.parts.nodeId) {
      const item = { ref: { topicId: to.topicId, partition: to.partition }, records };
      const [outcome] = await this.parts.replicas.produce([item], OPTIONS).done;
      return outcome ?? { error: "UNKNOWN_SERVER_ERROR", message: null };
    }
    return await new Promise((resolve, reject) => {
      const request = { to, resolve };
      this.#inFlight.add(request);
      void this.#ask(to, records)
        .then(resolve, reject)
        .finally(() => this.#inFlight.delete(request));
    });
  }

  async #ask({ topicId, partition, leader }: LetterPartition, records: Uint8Array): Promise<Outcome> {
    const { links } = this.parts;
    const topicData = [{ name: "", topicId, partitionData: [{ index: partition, records }] }];
    const value = { transactionalId: null, acks: -1, timeoutMs: TIMEOUT_MS, topicData };
    const response = await links.ask(
      leader,
      "letters",
      { ...messagesOf("Produce"), version: VERSION, value },
      DEADLINE_MS,
    );
    const result = response?.responses[0]?.partitionResponses[0];
    if (result === undefined) return { error: "NETWORK_EXCEPTION", message: `broker ${leader} has not responded` };
    const error = errorName(result.errorCode);
    // The leader may not have known this broker's registration when the link was opened.
    if (error === "TOPIC_AUTHORIZATION_FAILED") links.renew(leader, "letters");
    return { error, message: result.errorMessage };
  }
}

/** Brokers need no ACL to write to a topic that accepts dead letters, and cannot write to any other topic. */
export function isDeadLetterWrite(
  { coordination: { image }, settings }: BrokerServices,
  { connection }: RequestContext,
  topicId: Uuid,
): boolean {
  if (connection.principal !== NODE) return false;
  const name = image.topicById(topicId)?.name;
  return name !== undefined && takesLetters(image, settings, name);
}
