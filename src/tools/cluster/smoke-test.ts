/**
 * `kontiki check --test`, which `helm test` runs: checks the quorum, then writes a record to each partition of a new
 * topic and reads it back. The topic name contains a timestamp, so that a later run can delete the topics of
 * interrupted runs without affecting concurrent runs.
 */
import { counted } from "../../platform/base/plurals.js";
import { partitionOfKey } from "../../protocol/wire/partitioning-hashes.js";
import { initProducerId } from "../../client/admin/producers.js";
import { withConnections } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { visibleTopics } from "../../client/cluster/similar-names.js";
import { VERSION } from "../../client/connection/version.js";
import type { CommandResult } from "../common/command-result.js";
import { consume, type Consumed } from "../records/consume.js";
import { produce } from "../records/produce.js";
import { askQuorum } from "../voters/await-quorum-leader.js";
import { describeMembers, laggingVoters } from "../voters/voter-and-learner-status.js";
import { createTopic, deleteTopic } from "./topics.js";
import { checkBucket } from "./check-bucket.js";

const PREFIX = "kontiki-test-";
const NAME = /^kontiki-test-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z-\d+$/;
const LEFT_BEHIND_MS = 3_600_000;
/** After an installation or a rolling restart the last voter may still be starting. */
const QUORUM_MS = 30_000;
const RETRY_MS = 500;

interface Line {
  readonly check: string;
  readonly result: "ok" | "failed" | "skipped";
  readonly detail: string;
}

export async function testCluster(client: KafkaClient, note: (text: string) => void): Promise<CommandResult> {
  const lines: Line[] = [];
  const passes = async (check: string, run: () => Promise<string>): Promise<boolean> => {
    try {
      lines.push({ check, result: "ok", detail: await run() });
      return true;
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      lines.push({ check, result: "failed", detail: error.message.replace(/\s*\n\s*/g, "; ") });
      return false;
    }
  };
  await passes("versions", () => Promise.resolve(versions(client)));
  await passes("quorum", () => quorumInStep(client));
  let topic = "";
  let keys: readonly string[] = [];
  const isMade = await passes("topic", async () => {
    keys = keysOf(Math.max(1, (await client.metadata([])).brokers.length));
    topic = await freshName(client);
    return (await createTopic(client, topic, { partitions: keys.length, replicas: -1, configs: [] })).text;
  });
  if (isMade) {
    const isWritten = await passes("produce", async () => {
      await produce(client, topic, once(Buffer.from(keys.map((key) => `${key}\t${topic}\n`).join(""))), {
        keySeparator: "\t",
        note,
      });
      return `${counted(keys.length, "record")} acknowledged by all in-sync replicas, one per partition`;
    });
    if (isWritten) await passes("consume", () => readBack(client, topic, keys, note));
    else lines.push({ check: "consume", result: "skipped", detail: "nothing was written" });
    await passes("delete", async () => (await deleteTopic(client, topic)).text);
  }
  const { state } = client.broker.greeting;
  if (state?.hasBucket === true || state?.hasTierReport === true) await passes("bucket", () => bucketAccess(client));
  await passes("clean up", () => deleteLeftBehind(client));
  const isFine = lines.every((one) => one.result === "ok");
  return {
    text: lines.map(({ check, result, detail }) => `${result.padEnd(7)} ${check}: ${detail}`).join("\n"),
    data: { passed: isFine, checks: lines },
    exitCode: isFine ? 0 : 1,
  };
}

async function bucketAccess(client: KafkaClient): Promise<string> {
  const bucket = await withConnections(client, checkBucket);
  const detail = bucket?.details.join("; ") ?? "no broker with a bucket responds";
  if (bucket?.result !== "ok") throw new UserError(detail);
  return detail;
}

function versions({ broker }: KafkaClient): string {
  const features = Array.from(broker.greeting.features, ([name, level]) => `${name} ${level}`)
    .sort()
    .join(", ");
  return `kontiki ${VERSION} here; the cluster has ${features === "" ? "no feature levels" : features}`;
}

async function quorumInStep(client: KafkaClient): Promise<string> {
  const { clock } = client.connectOptions;
  for (const untilMs = clock.nowMs() + QUORUM_MS; ; await clock.sleep(RETRY_MS)) {
    const response = await askQuorum(client);
    if (response.kind === "undescribed") return response.why;
    const wrong = response.kind === "leaderless" ? [response.why] : laggingVoters(describeMembers(response.quorum));
    if (response.kind === "led" && wrong.length === 0)
      return `node ${response.quorum.leader} is the leader, ${response.quorum.voters.length === 1 ? "the only voter" : `all ${response.quorum.voters.length} voters are caught up`}`;
    if (clock.nowMs() >= untilMs) throw new UserError(wrong.join("; "));
  }
}

/** Returns a topic name that includes a new producer id, so that two tests never use the same topic. */
async function freshName(client: KafkaClient): Promise<string> {
  const { id } = await initProducerId(client, "cannot get a producer id from the controller");
  return `${PREFIX}${new Date(client.connectOptions.clock.wallMs()).toISOString().replace(/[-:]|\.\d+/g, "")}-${id}`;
}

/** Returns one key that hashes to each partition, in partition order. */
function keysOf(partitions: number): readonly string[] {
  const keys = new Map<number, string>();
  for (let i = 0; keys.size < partitions; i++) {
    const partition = partitionOfKey(Buffer.from(`key-${i}`), partitions);
    if (!keys.has(partition)) keys.set(partition, `key-${i}`);
  }
  return [...keys].sort(([a], [b]) => a - b).map(([, key]) => key);
}

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array, void, void> {
  yield await Promise.resolve(bytes);
}

async function readBack(
  client: KafkaClient,
  topic: string,
  keys: readonly string[],
  note: (text: string) => void,
): Promise<string> {
  const found: string[] = [];
  const show = (records: readonly Consumed[]): Promise<void> => {
    for (const { partition, key, value } of records)
      found.push(`${partition} ${Buffer.from(key ?? []).toString()} ${Buffer.from(value ?? []).toString()}`);
    return Promise.resolve();
  };
  await consume(client, topic, { from: "beginning", follow: false }, { show, note });
  const written = keys.map((key, partition) => `${partition} ${key} ${topic}`);
  if (found.sort().join("\n") !== written.sort().join("\n"))
    throw new UserError(
      `${counted(written.length, "record")} written, but the records read back differ: ${found.join(", ") || "none"}`,
    );
  return `${counted(found.length, "record")} read back as written`;
}

/** Deletes the topics that interrupted tests left behind. */
async function deleteLeftBehind(client: KafkaClient): Promise<string> {
  const nowMs = client.connectOptions.clock.wallMs();
  const old = (await visibleTopics(client)).filter((name) => isLeftBehind(name, nowMs));
  for (const name of old) {
    try {
      await deleteTopic(client, name);
    } catch (error) {
      // Ignore the error if a concurrent test has deleted the topic.
      if (!(error instanceof UserError) || (await visibleTopics(client)).includes(name)) throw error;
    }
  }
  return old.length === 0
    ? "no topics are left over from earlier tests"
    : `deleted ${old.join(", ")}, left over from earlier tests`;
}

export function isLeftBehind(name: string, nowMs: number): boolean {
  const [, ...parts] = NAME.exec(name) ?? [];
  if (parts.length === 0) return false;
  const [year = 0, month = 0, day, hour, minute, second] = parts.map(Number);
  return nowMs - Date.UTC(year, month - 1, day, hour, minute, second) > LEFT_BEHIND_MS;
}
