/**
 * Replays the unusual and malformed requests that were recorded against Apache Kafka (golden file `hostile.ndjson`).
 * Kontiki must close the same connections and send the same number of responses, with the same error codes and
 * positions. DEVIATIONS lists the intentional differences.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import { APIS } from "../../../src/protocol/wire/supported-apis.js";
import { decodeResponse, encodeRequestFrame } from "../../../src/protocol/wire/frame.js";
import { OffsetCommitRequest } from "../../../src/protocol/wire/messages/08-offset-commit.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../src/protocol/wire/messages/10-find-coordinator.js";
import { anyMessage, hostileRequests } from "../../protocol/wire/vectors.js";
import { createTopics, portOf, withClient } from "./client.js";
import { send, type Outcome } from "./hostile.js";

interface Line {
  readonly group: string;
  readonly name: string;
  readonly hex: string;
  readonly listener?: string;
  readonly thenHalfClose?: boolean;
  readonly kafka: { readonly closes: boolean; readonly answers: number; readonly response_hex?: string };
}

interface Deviation {
  /** "closes" if the connection closes without a response; otherwise a substring of the response's description. */
  readonly we: string;
  readonly because: string;
}

const ALL_TOPICS: Deviation = {
  we: "name=__consumer_offsets",
  because: "topics come in the order of their names",
};

/** Keyed by case name. A listed case that matches Kafka again fails the test, so this table cannot become stale. */
const DEVIATIONS: { readonly [name: string]: Deviation } = {
  "array-count-minus-1": ALL_TOPICS,
  "array-count-minus-2": ALL_TOPICS,
  "array-count-minus-2-v9": ALL_TOPICS,
  "consumer-heartbeat-unknown-member": {
    we: "errorCode=25",
    because: "a member whose group is gone joins anew, which it does for UNKNOWN_MEMBER_ID alone",
  },
  "telemetry-no-receiver": {
    we: "pushIntervalMs=300000",
    because: "the id of a subscription is a checksum of our own, and sums are asked for as totals",
  },
  "records-null": {
    we: "errorCode=87",
    because: "Kafka never answers, by a bug of its own; the client would wait for its timeout",
  },
  "partition-twice": {
    we: "errorCode=0",
    because: "each batch that was sent is appended and answered; Kafka answers one of the two",
  },
  "timeout-negative": {
    we: "errorCode=0",
    because: "the same answer, one position later: partition-twice has appended both of its batches",
  },
  "fetch-as-replica-5": {
    we: "errorCode=31",
    because: "replicas fetch with a session that the controller gave; a client may not pose as one",
  },
  "fetch-isolation-9": { we: "errorCode=-1", because: "the request as a whole is refused, not each partition" },
  "fetch-negative-limits": {
    we: "errorCode=0",
    because: "a limit below zero counts as zero: the first batch comes, so no reader can be stuck",
  },
};

let cluster: Cluster;
let port = 0;

beforeAll(async () => {
  cluster = await startCluster({
    nodes: 1,
    settings: {
      "auto.create.topics.enable": "false",
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.num.partitions": "1",
    },
  });
  port = portOf(cluster);
  await createTopics(port, [
    { name: "hostile", configs: [] },
    { name: "small", configs: [{ name: "max.message.bytes", value: "200" }] },
    { name: "compacted", configs: [{ name: "cleanup.policy", value: "compact" }] },
  ]);
  await coordinatorReady(0);
  await coordinatorReady(1);
});
afterAll(() => cluster.close());

test(
  "malformed requests get the same disconnects, responses, error codes and positions as in Kafka",
  { timeout: 120_000 },
  async () => {
    const wrong: string[] = [];
    for (const line of hostileRequests<Line>()) {
      if (line.listener === "controller") continue; // Kontiki's controller port does not use the Kafka protocol
      const bytes = Buffer.from(line.hex, "hex");
      const deviation = DEVIATIONS[line.name];
      const expected =
        deviation === undefined
          ? line.kafka
          : { closes: deviation.we === "closes", answers: deviation.we === "closes" ? 0 : 1 };
      const found = await send(port, { bytes, thenHalfClose: line.thenHalfClose === true, expected });
      const ours = told(bytes, found);
      const kafkas = told(bytes, {
        closes: line.kafka.closes,
        frames: frames(Buffer.from(line.kafka.response_hex ?? "", "hex")),
      });
      if (deviation === undefined ? ours !== kafkas : ours === kafkas || !ours.includes(deviation.we))
        wrong.push(`${line.group} ${line.name}\n  kafka ${kafkas}\n  we    ${ours}`);
    }
    expect(wrong).toEqual([]);
  },
);

test("a name that exceeds its length limit when it is re-encoded closes only that connection", async () => {
  const group = "g".repeat(12_000);
  const commit = encodeRequestFrame(
    OffsetCommitRequest,
    2,
    { correlationId: 1, clientId: null },
    { groupId: group, topics: [{ name: "hostile", partitions: [{ partitionIndex: 0, committedOffset: 1n }] }] },
  );
  const bytes = Buffer.concat(commit);
  // each byte decodes to U+FFFD, which encodes to three bytes
  bytes.fill(0xff, bytes.indexOf(group), bytes.indexOf(group) + group.length);
  const expected = { closes: true, answers: 0 };
  expect(await send(port, { bytes, thenHalfClose: false, expected })).toEqual({ closes: true, frames: [] });
});

test("the broker still serves other clients after all malformed requests", async () => {
  await withClient(port, async (client) => {
    const answer = await client.ask(FindCoordinatorRequest, FindCoordinatorResponse, {
      keyType: 0,
      coordinatorKeys: ["still-here"],
    });
    expect(answer.coordinators[0]?.errorCode).toBe(0);
  });
});

/** Groups are served only once their internal topic has a leader. Real clients wait for this too. */
async function coordinatorReady(keyType: number): Promise<void> {
  await withClient(port, async (client) => {
    for (let round = 0; round < 200; round++) {
      const answer = await client.ask(FindCoordinatorRequest, FindCoordinatorResponse, {
        keyType,
        coordinatorKeys: ["g"],
      });
      if (answer.coordinators[0]?.errorCode === 0) return;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    throw new Error("no coordinator");
  });
}

/**
 * Fields that depend on the cluster or the time, human-readable messages, and the filler values that Kafka returns with
 * an error.
 */
const IGNORED = new Set([
  "errorMessage",
  "brokers",
  "clusterId",
  "controllerId",
  "apiKeys",
  "finalizedFeatures",
  "finalizedFeaturesEpoch",
  "supportedFeatures",
  "zkMigrationReady",
  "host",
  "port",
  "nodeId",
  "topicId",
  "logAppendTimeMs",
  "logStartOffset",
  "recordErrors",
  "currentLeader",
  "nodeEndpoints",
  "leaderNodes",
  "records",
  "abortedTransactions",
  "throttleTimeMs",
  "producerId",
  "memberId",
  "groupState",
  "configs",
  "topicConfigErrorCode",
]);

function told(request: Buffer, outcome: Outcome): string {
  const parts = outcome.frames.map((frame) => {
    const api = APIS.find((one) => one.request.key === request.readInt16BE(4));
    if (api === undefined) return `${frame.length} bytes`;
    const asked = request.readInt16BE(6);
    const version = asked < api.request.versions[0] || asked > api.request.versions[1] ? 0 : asked;
    return values("", decodeResponse(anyMessage(api.response), version, frame.subarray(4)).body).join(" ");
  });
  return `${outcome.closes ? "closes" : "stays"}, ${parts.length} answers: ${parts.join(" | ")}`;
}

function values(name: string, value: unknown): string[] {
  if (IGNORED.has(name)) return [];
  if (Array.isArray(value)) return value.flatMap((one) => values(name, one));
  if (value instanceof Uint8Array) return [`${name}=${Buffer.from(value).toString("hex")}`];
  if (typeof value === "object" && value !== null)
    return Object.entries(value).flatMap(([key, one]) => values(key, one));
  return [`${name}=${String(value)}`];
}

function frames(bytes: Buffer): Buffer[] {
  const out: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += 4 + bytes.readInt32BE(at))
    out.push(bytes.subarray(at, at + 4 + bytes.readInt32BE(at)));
  return out;
}
