/**
 * A single node whose batches were corrupted on disk while it was stopped. No other replica can supply the data, so the
 * node must keep running and serve everything else.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startCluster } from "../../../src/node/in-process-cluster.js";
import { NO_UUID, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { status } from "../../../src/tools/cluster/status.js";
import { makeTemporaryDirectory, removeDirectory } from "../../../src/platform/host/disk/temporary-directories.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { ProduceRequest, ProduceResponse } from "../../../src/protocol/wire/messages/00-produce.js";
import { FetchRequest, FetchResponse } from "../../../src/protocol/wire/messages/01-fetch.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../../src/protocol/wire/messages/02-list-offsets.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "../../../src/protocol/wire/messages/08-offset-commit.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../src/protocol/wire/messages/10-find-coordinator.js";
import { DeleteRecordsRequest, DeleteRecordsResponse } from "../../../src/protocol/wire/messages/21-delete-records.js";
import { splitBatches } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { expectVerdictOfStatus } from "../../tools/console-views/stage.js";
import { createTopics, withClient } from "./client.js";

const BATCHES = 12;
const DAMAGED = 7;
/** Makes the next startup skip verification of everything before the last batch, as it does for large logs. */
const settings = { "log.index.interval.bytes": "0", "offsets.topic.num.partitions": "1" };

async function topicIdOf(client: KafkaClient): Promise<Uuid> {
  return (
    (await client.ask(MetadataRequest, MetadataResponse, { topics: [{ name: "t" }] })).topics[0]?.topicId ?? NO_UUID
  );
}

async function produce(client: KafkaClient, topicId: Uuid, timestamp: number): Promise<string> {
  const records = [buildBatch([{ key: null, value: Buffer.alloc(100, timestamp), timestamp }])];
  const answer = await client.ask(ProduceRequest, ProduceResponse, {
    transactionalId: null,
    acks: -1,
    timeoutMs: 5_000,
    topicData: [{ name: "t", topicId, partitionData: [{ index: 0, records }] }],
  });
  return errorName(answer.responses[0]?.partitionResponses[0]?.errorCode ?? -1);
}

async function commit(client: KafkaClient, topicId: Uuid): Promise<string> {
  const partitions = [{ partitionIndex: 0, committedOffset: 1n, committedMetadata: "" }];
  const answer = await client.ask(OffsetCommitRequest, OffsetCommitResponse, {
    groupId: "g",
    generationIdOrMemberEpoch: -1,
    memberId: "",
    topics: [{ name: "t", topicId, partitions }],
  });
  return errorName(answer.topics[0]?.partitions[0]?.errorCode ?? -1);
}

async function fetch(
  client: KafkaClient,
  topicId: Uuid,
  from: number,
): Promise<{ readonly error: string; readonly batches: number }> {
  const answer = await client.ask(FetchRequest, FetchResponse, {
    maxWaitMs: 100,
    minBytes: 1,
    maxBytes: 1 << 20,
    topics: [{ topicId, partitions: [{ partition: 0, fetchOffset: BigInt(from), partitionMaxBytes: 1 << 20 }] }],
  });
  const found = answer.responses[0]?.partitions[0];
  return {
    error: errorName(found?.errorCode ?? -1),
    batches: splitBatches(found?.records ?? new Uint8Array()).spans.length,
  };
}

/**
 * Retries until `ask` returns `wanted`, because a topic's leader or a coordinator becomes available shortly after the
 * topic is created.
 */
async function until(wanted: string, ask: () => Promise<string>): Promise<void> {
  const said = new Set<string>();
  for (let i = 0; i < 500; i++) {
    const error = await ask();
    if (error === wanted) return;
    said.add(error);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  throw new Error(`never ${wanted}, but ${[...said].join(", ")}`);
}

/**
 * Flips a bit in the n-th batch of a partition's first segment, at byte `where` of the batch (by default in the
 * records).
 */
function damage(data: string, partition: string, n: number, where = 61): void {
  const file = join(data, "node-1", partition, "00000000000000000000.log");
  const bytes = readFileSync(file);
  const span = splitBatches(bytes).spans[n];
  if (span === undefined) throw new Error(`${partition} has no batch ${n}`);
  const at = span.position + where;
  bytes[at] = (bytes[at] ?? 0) ^ 0x40;
  writeFileSync(file, bytes);
}

test("requests for corrupt data get an error, and all other requests are served", async () => {
  const data = await makeTemporaryDirectory("kontiki-damaged-");
  try {
    const first = await startCluster({ data, settings });
    await createTopics(first, [{ name: "t", configs: [] }]);
    await withClient(first, async (client) => {
      const id = await topicIdOf(client);
      await until("NONE", () => produce(client, id, 1_000));
      for (let i = 1; i < BATCHES; i++) expect(await produce(client, id, 1_000 + i)).toBe("NONE");
      await client.ask(FindCoordinatorRequest, FindCoordinatorResponse, { keyType: 0, coordinatorKeys: ["g"] }); // creates the offsets topic
      await until("NONE", () => commit(client, id));
      for (let i = 0; i < 3; i++) expect(await commit(client, id)).toBe("NONE");
    });
    await first.close();
    damage(data, "t-0", DAMAGED);
    damage(data, "__consumer_offsets-0", 0);

    const second = await startCluster({ data, settings });
    await withClient(second, async (client) => {
      const id = await topicIdOf(client);
      await until("NONE", async () => (await fetch(client, id, 0)).error);
      expect(await fetch(client, id, 0)).toEqual({ error: "NONE", batches: DAMAGED });
      expect(await fetch(client, id, DAMAGED)).toEqual({ error: "CORRUPT_MESSAGE", batches: 0 });
      expect(await fetch(client, id, DAMAGED + 1)).toEqual({ error: "NONE", batches: BATCHES - DAMAGED - 1 });
      await expectVerdictOfStatus(client);
      const shown = await status(client);
      expect(shown).toMatchObject({ exitCode: 2, data: { healthy: false } });
      expect(shown.text).toContain(`corrupt records starting at offset ${DAMAGED}: no other replica is in sync`);
      const asked = await client.ask(ListOffsetsRequest, ListOffsetsResponse, {
        replicaId: -1,
        topics: [{ name: "t", partitions: [{ partitionIndex: 0, timestamp: BigInt(1_000 + DAMAGED) }] }],
      });
      expect(errorName(asked.topics[0]?.partitions[0]?.errorCode ?? -1)).toBe("CORRUPT_MESSAGE");
      // the group's offsets are corrupt, and the coordinator must not guess them
      expect(await commit(client, id)).not.toBe("NONE");
      expect(await produce(client, id, 2_000)).toBe("NONE");
    });
    await second.close(); // rejects if a node has stopped unexpectedly
  } finally {
    await removeDirectory(data);
  }
});

test("corruption found at startup is kept with all later records, until the log start offset passes it", async () => {
  const data = await makeTemporaryDirectory("kontiki-damaged-");
  const cluster = { data, settings };
  try {
    const first = await startCluster(cluster);
    await createTopics(first, [{ name: "t", configs: [] }]);
    await withClient(first, async (client) => {
      const id = await topicIdOf(client);
      await until("NONE", () => produce(client, id, 1_000));
      for (let i = 1; i < BATCHES; i++) expect(await produce(client, id, 1_000 + i)).toBe("NONE");
    });
    await first.close();
    damage(data, "t-0", DAMAGED, 10); // corrupts the batch length, so the next batch cannot be located
    // the marker that a reader writes when it detects corruption
    writeFileSync(join(data, "node-1", "t-0", "suspect"), "");

    for (let life = 0; life < 3; life++) {
      const next = await startCluster(cluster);
      await withClient(next, async (client) => {
        const id = await topicIdOf(client);
        const rest = BATCHES + life - DAMAGED - 1;
        await until("NONE", async () => (await fetch(client, id, DAMAGED + 1)).error);
        expect(await fetch(client, id, DAMAGED + 1)).toEqual({ error: "NONE", batches: rest });
        if (life < 2) {
          expect(await fetch(client, id, 0)).toEqual({ error: "NONE", batches: DAMAGED });
          expect(await fetch(client, id, DAMAGED)).toEqual({ error: "CORRUPT_MESSAGE", batches: 0 });
        } else expect((await fetch(client, id, DAMAGED)).error).toBe("OFFSET_OUT_OF_RANGE");
        expect(await produce(client, id, 2_000)).toBe("NONE");
        if (life < 1) return;
        const answer = await client.ask(DeleteRecordsRequest, DeleteRecordsResponse, {
          topics: [{ name: "t", partitions: [{ partitionIndex: 0, offset: BigInt(DAMAGED + 1) }] }],
          timeoutMs: 5_000,
        });
        expect(errorName(answer.topics[0]?.partitions[0]?.errorCode ?? -1)).toBe("NONE");
      });
      await next.close();
    }
  } finally {
    await removeDirectory(data);
  }
});
