/** Sends requests about share partitions to their coordinator on another broker, as Kafka's APIs 83 to 87. */
import type { NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import { messagesOf } from "../../../protocol/wire/supported-apis.js";
import { errorName } from "../../../protocol/wire/errors.js";
import { givenUpFromWire, givenUpToWire } from "../../../protocol/wire/internal/undeliverable-share-record-counts.js";
import type { ReadShareGroupStateResponse } from "../../../protocol/wire/messages/84-read-share-group-state.js";
import type { SharePartitionKey } from "../../share/persister.js";
import { rejection, type StateOutcome } from "../../share/state/coordinator.js";
import type { StateRequest } from "../../share/state/state-transitions.js";
import { NO_STATE } from "../../share/state/share-state.js";
import { batchFromWire, batchToWire } from "../../share/state/state-records.js";
import type { Purpose } from "./peer-handshake.js";
import type { PeerLinks } from "./peer-links.js";

export interface StateItem {
  readonly key: SharePartitionKey;
  readonly request: StateRequest;
}

/** The combined per-partition fields of the five responses. */
interface Result extends Partial<ReadShareGroupStateResponse["results"][number]["partitions"][number]> {
  readonly errorCode: number;
  readonly leaderEpoch?: number;
  readonly deliveryCompleteCount?: number;
}

export type StateLinks = Pick<PeerLinks, "ask" | "renew">;

/** @param items at least one, all of one group and one kind. @returns an outcome for each, in order */
export async function askCoordinator(
  links: StateLinks,
  to: NodeId,
  items: readonly [StateItem, ...StateItem[]],
  deadlineMs: number,
): Promise<readonly StateOutcome[]> {
  const [{ key, request }] = items;
  // Group coordinators use a separate link, because their link must be reopened when a share coordinator moves.
  const purpose: Purpose = request.kind === "read" || request.kind === "write" ? "shares" : "groups";
  const value = { groupId: key.groupId, topics: topicsOf(items) };
  const ask = () => {
    switch (request.kind) {
      case "initialize":
        return links.ask(to, purpose, { ...messagesOf("InitializeShareGroupState"), version: 0, value }, deadlineMs);
      case "read":
        return links.ask(to, purpose, { ...messagesOf("ReadShareGroupState"), version: 0, value }, deadlineMs);
      case "write":
        return links.ask(to, purpose, { ...messagesOf("WriteShareGroupState"), version: 1, value }, deadlineMs);
      case "delete":
        return links.ask(to, purpose, { ...messagesOf("DeleteShareGroupState"), version: 0, value }, deadlineMs);
      case "summary":
        return links.ask(to, purpose, { ...messagesOf("ReadShareGroupStateSummary"), version: 1, value }, deadlineMs);
    }
  };
  const response: { readonly results: readonly { readonly partitions: readonly Result[] }[] } | null = await ask();
  if (response === null) return items.map(() => rejection("NETWORK_EXCEPTION", `Broker ${to} has not responded.`));
  const results = response.results.flatMap(({ partitions }) => partitions);
  const outcomes = items.map((_, i) => outcomeOf(results[i]));
  if (outcomes.some((one) => !one.ok && one.error === "CLUSTER_AUTHORIZATION_FAILED")) links.renew(to, purpose);
  return outcomes;
}

/** Preserves the item order, because results are matched by position. A topic may therefore appear more than once. */
function topicsOf(items: readonly StateItem[]) {
  const topics: { readonly topicId: Uuid; readonly partitions: ReturnType<typeof fieldsOf>[] }[] = [];
  for (const item of items) {
    const last = topics.at(-1);
    if (last?.topicId === item.key.topicId) last.partitions.push(fieldsOf(item));
    else topics.push({ topicId: item.key.topicId, partitions: [fieldsOf(item)] });
  }
  return topics;
}

/** The fields of all five requests. Each request encodes only its own fields. */
function fieldsOf({ key: { partition }, request }: StateItem) {
  const given = request.kind === "write" ? request.write : request.kind === "initialize" ? request.state : request;
  const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches } = { ...NO_STATE, ...given };
  return {
    partition,
    stateEpoch,
    leaderEpoch,
    startOffset: BigInt(startOffset),
    deliveryCompleteCount,
    stateBatches: stateBatches.map(batchToWire),
    givenUp: givenUpToWire(request.kind === "write" ? request.write.givenUp : undefined),
  };
}

function outcomeOf(result: Result | undefined): StateOutcome {
  if (result === undefined) return rejection("INVALID_REQUEST", "The share coordinator has returned no result.");
  if (result.errorCode !== 0) return rejection(errorName(result.errorCode), result.errorMessage ?? undefined);
  const { stateEpoch = 0, leaderEpoch = 0, startOffset, deliveryCompleteCount = -1, stateBatches = [] } = result;
  if (startOffset === undefined) return { ok: true, value: NO_STATE };
  return {
    ok: true,
    value: {
      stateEpoch,
      leaderEpoch,
      startOffset: Number(startOffset),
      deliveryCompleteCount,
      stateBatches: stateBatches.map(batchFromWire),
      givenUp: givenUpFromWire(result.givenUp),
    },
  };
}
