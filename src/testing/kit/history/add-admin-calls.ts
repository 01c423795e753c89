/** Adds CreateTopics, DeleteTopics, DeleteRecords and Metadata calls to the history. */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import { ERROR_CODES } from "../../../protocol/wire/errors.js";
import type { AdminOp, AdminWork } from "../../simulator/oracle/client-operation-history.js";
import type { Allowances } from "../../simulator/oracle/rule-interface.js";
import { brokersResponse, type Call, callsOf, resultOf } from "./decode-recorded-requests.js";
import { EARLIER } from "./sent-batches.js";
import type { Source } from "./builder-context.js";
import { OPEN, shownUnless, type Step } from "./timeline.js";
import { itemKey } from "./topic-resolver.js";

/** The first Metadata version with topic ids, which the invariant checks require. */
const TOPIC_IDS = 10;

export function addAdminWork(source: Source, allowances: Allowances): void {
  addCreations(source);
  addDeletions(source);
  addTrims(source, allowances);
  addMetadata(source);
}

function add(
  { timeline }: Source,
  call: Call,
  work: AdminWork,
  errorCode: number | undefined,
  end?: Step["only"],
): void {
  const op: AdminOp = { ...OPEN, client: call.client, work, invokedMs: call.sentMs };
  const { outcome, why } = resultOf("admin", call, errorCode);
  timeline.add({ f: "admin", type: "invoke", atMs: call.sentMs, op });
  timeline.end(op, why, { f: "admin", type: outcome, atMs: call.endedMs, op }, end);
}

function addCreations(source: Source): void {
  const { evidence, topics, timeline, startMs } = source;
  for (const { name: topic, id: topicId, createdMs } of evidence.topics) {
    if (createdMs > -Infinity) continue;
    const op: AdminOp = {
      ...OPEN,
      client: EARLIER,
      work: { kind: "create", topic, topicId, partitions: 1 },
      invokedMs: startMs,
    };
    timeline.add({ f: "admin", type: "ok", atMs: startMs, op }, "checked");
  }
  for (const call of callsOf(evidence, "CreateTopics"))
    for (const { name, numPartitions: partitions } of call.request.validateOnly ? [] : call.request.topics) {
      const itemResponse = call.response?.topics.find((one) => one.name === name);
      const topicId = topics.partition(itemResponse ?? { name }, 0, call)?.topicId ?? NO_UUID;
      const isCertain = topicId !== NO_UUID && (itemResponse?.topicId === topicId || !topics.wasDeleted(name));
      add(
        source,
        call,
        { kind: "create", topic: name, topicId, partitions },
        itemResponse?.errorCode,
        shownUnless(isCertain),
      );
    }
}

/** The outcome is hidden from the checker: once a deletion is requested, any topic with that name may disappear. */
function addDeletions(source: Source): void {
  for (const call of callsOf(source.evidence, "DeleteTopics")) {
    const byName = call.request.topicNames.map((name) => ({ name, topicId: NO_UUID }));
    for (const { name, topicId } of [...byName, ...call.request.topics]) {
      const topic = name ?? source.topics.facts(topicId)?.name ?? "";
      const itemResponse = call.response?.responses.find((one) =>
        name === null ? one.topicId === topicId : one.name === name,
      );
      add(source, call, { kind: "delete", topic, topicId, byName: true }, itemResponse?.errorCode, "shown");
    }
  }
}

function addTrims(source: Source, allowances: Allowances): void {
  for (const call of callsOf(source.evidence, "DeleteRecords")) {
    const partitionResponses = new Map(
      call.response?.topics.flatMap((topic) =>
        topic.partitions.map((one) => [itemKey(topic, one.partitionIndex), one]),
      ),
    );
    for (const topic of call.request.topics)
      for (const { partitionIndex, offset: asked } of topic.partitions) {
        const itemResponse = partitionResponses.get(itemKey(topic, partitionIndex));
        const lowWatermark = itemResponse?.errorCode === 0 ? Number(itemResponse.lowWatermark) : -1;
        const offset = asked >= 0n ? Number(asked) : Infinity; // -1 means the high watermark, which is unknown
        const partitions = source.topics.partitions(
          topic,
          partitionIndex,
          itemResponse ? call : { ...call, endedMs: Infinity },
        );
        for (const partition of partitions) {
          const isCheckable = asked >= 0n && partitions.length === 1 && !allowances.mayLose(partition);
          add(
            source,
            call,
            { kind: "trim", partition, offset, lowWatermark },
            itemResponse?.errorCode,
            shownUnless(isCheckable),
          );
        }
      }
  }
}

function addMetadata({ evidence, timeline }: Source): void {
  for (const call of callsOf(evidence, "Metadata")) {
    const response = brokersResponse(call);
    if (call.version < TOPIC_IDS || response?.errorCode !== 0 || response.topics.length === 0) continue;
    const having = (code: number) => response.topics.filter(({ errorCode }) => errorCode === code);
    const topics = having(0).map(({ name, topicId, partitions }) => ({
      name: name ?? "",
      id: topicId,
      partitions: partitions.map((one) => ({
        index: one.partitionIndex,
        leader: one.leaderId,
        epoch: one.leaderEpoch,
      })),
    }));
    const unknown = having(ERROR_CODES.UNKNOWN_TOPIC_OR_PARTITION).flatMap(({ name }) => name ?? []);
    const shown = { client: call.client, broker: call.broker, invokedMs: call.sentMs, topics, unknown, final: false };
    timeline.add({ f: "metadata", atMs: call.endedMs, shown });
  }
}
