/** Two test clusters, and `copy` from one to the other. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, onTestFinished, vi } from "vitest";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { copy, type CopyOptions } from "../../../src/tools/copy/copy.js";
import type { CopiedGroup } from "../../../src/tools/copy/copy-group-offsets.js";
import { boundsOf } from "../../../src/tools/groups/lag.js";
import { DeleteRecordsRequest, DeleteRecordsResponse } from "../../../src/protocol/wire/messages/21-delete-records.js";
import type { Message } from "../../../src/protocol/wire/message.js";
import type { TestCluster } from "../../../src/testing.js";
import { withClient } from "../../broker/server/client.js";

export interface Pair {
  readonly source: TestCluster;
  readonly target: TestCluster;
}

interface Data {
  readonly complete: boolean;
  readonly records: number;
  readonly topics: readonly { readonly missing: number; readonly behind: number }[];
  readonly groups: readonly CopiedGroup[];
}

/** @param warnings receives the warnings while the copy runs */
export async function copied({ source, target }: Pair, options: Partial<CopyOptions> = {}, warnings: string[] = []) {
  const line = { everyMs: 60_000, note: () => undefined, warn: (text: string) => void warnings.push(text) };
  const all = { topics: ["orders"], groups: null, isStopped: () => false, ...options };
  const result = await withClient(source, (from) =>
    withClient(target, (to) => copy({ source: from, target: to }, all, line)),
  );
  return { ...result, data: result.data as Data, warnings };
}

export const bounds = (kafka: TestCluster, topic = "orders") =>
  withClient(kafka, async (client) =>
    [...(await boundsOf(client, topic, null))].sort(([a], [b]) => a - b).map(([, { start, end }]) => ({ start, end })),
  );

/**
 * Checks that the target's readable records are exactly the source's committed records, and that both logs have the
 * same start and end offsets.
 * @returns the records
 */
export async function expectEqual({ source, target }: Pair, topic = "orders") {
  const records = await source.records(topic);
  expect(await target.records(topic, { isolation: "read_uncommitted" })).toEqual(records);
  expect(await bounds(target, topic)).toEqual(await bounds(source, topic));
  return records;
}

/** Deletes the records of orders below these offsets, one for each partition. */
export async function cutAt(kafka: TestCluster, offsets: readonly number[]): Promise<void> {
  const partitions = offsets.map((offset, partitionIndex) => ({ partitionIndex, offset: BigInt(offset) }));
  const request = { topics: [{ name: "orders", partitions }], timeoutMs: 5_000 };
  await withClient(kafka, (client) => client.ask(DeleteRecordsRequest, DeleteRecordsResponse, request));
  expect((await bounds(kafka)).map(({ start }) => start)).toEqual(offsets);
}

const { ask } = KafkaClient.prototype;

/**
 * Alters the responses that our commands get from a cluster, for the rest of the test.
 * @returns a function that registers a rewrite for one API
 */
export function disguise(kafka: TestCluster) {
  type Change = (answer: unknown, question: unknown) => unknown;
  const changes = new Map<number, Change>();
  const spy = vi.spyOn(KafkaClient.prototype, "ask").mockImplementation(async function (this: KafkaClient, ...all) {
    const answer = await ask.apply(this, all);
    const isMeant = kafka.bootstrap.some((one) => one.endsWith(`:${this.address.port}`));
    return (isMeant ? changes.get(all[0].key)?.(answer, all[2]) : undefined) ?? answer;
  });
  onTestFinished(() => spy.mockRestore());
  return <Q, QIn, R, RIn>(
    request: Message<Q, QIn>,
    _: Message<R, RIn>,
    change: (answer: R, question: QIn) => R | Promise<R>,
  ) => void changes.set(request.key, change as Change);
}

/** Runs the first quoted command in a message. @returns the command's output */
export async function follow(message: string, ...more: readonly string[]): Promise<string> {
  const [, command = ""] = /"kontiki ([^"]+)"/.exec(message) ?? [];
  expect(command).toContain("--bootstrap");
  const words = command.split(" ").map((word) => word.replace(/^'(.*)'$/, "$1"));
  return (await promisify(execFile)(process.execPath, ["dist/main.js", ...words, ...more])).stdout;
}

export const refusalOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => "no refusal",
    (error: Error) => error.message,
  );
