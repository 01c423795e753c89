/** Uses a share state log written by Apache Kafka 4.3.1. */
import * as fs from "node:fs";
import * as path from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { prefixOf, SHARE_STATE_KEYS } from "../../../../src/protocol/wire/internal/version-prefix.js";
import { splitBatches } from "../../../../src/protocol/records/batch.js";
import { readRecords } from "../../../../src/protocol/records/record-reader.js";
import { replayBatch } from "../../../../src/broker/shards/replay-coordinator-batch.js";
import type { CoordinatorShard } from "../../../../src/broker/shards/coordinator-shard.js";
import type { Change } from "../../../../src/broker/share/state/state-transitions.js";
import { StateLoader } from "../../../../src/broker/share/state/state-loader.js";
import {
  decodeSnapshot,
  decodeStateKey,
  decodeUpdate,
  stateRecord,
} from "../../../../src/broker/share/state/state-records.js";
import { batch } from "./states.js";

const FILE = "../../../fixtures/golden/disk/broker/__share_group_state-0/00000000000000000000.log.gz";
const LOG = gunzipSync(fs.readFileSync(path.join(__dirname, FILE)));
const { spans } = splitBatches(LOG);

function loaded() {
  const loader = new StateLoader();
  const none = () => undefined;
  const shard: CoordinatorShard = {
    replay: (record) => loader.add(record),
    replayMarker: none,
    onLoaded: none,
    onClosed: none,
  };
  for (const span of spans) replayBatch(shard, LOG, span);
  return loader.finish().entries.map((found) => ({ key: found.key, bytes: found.bytes, state: found.decode() }));
}

test("Kafka's log loads", () => {
  const [untouched, used] = loaded();
  expect(untouched).toMatchObject({
    key: { groupId: "share-group", partition: 1 },
    state: { stateEpoch: 2, startOffset: -1 },
  });
  expect(used?.state).toMatchObject({ stateEpoch: 2, startOffset: 0, deliveryCompleteCount: 12, updates: 1 });
  expect(used?.state.stateBatches).toHaveLength(12);
  expect(used?.state.stateBatches.slice(-3)).toEqual([batch(14, 14, 4, 1), batch(15, 15, 0, 1), batch(16, 16, 4, 1)]);
});

test("Kafka's snapshot and update records round-trip byte for byte", () => {
  const records = spans.flatMap(({ position, bytes }) => readRecords(LOG.subarray(position, position + bytes)));
  const next = loaded()[1]?.state;
  expect(records).toHaveLength(3);
  for (const { key, value } of records) {
    if (key === null || value === null || next === undefined) throw new Error("not the golden log");
    const snapshot = prefixOf(key) === SHARE_STATE_KEYS.snapshot ? decodeSnapshot(value) : null;
    const change: Change =
      snapshot === null ? { do: "update", next, update: decodeUpdate(value) } : { do: "snapshot", next: snapshot };
    const written = stateRecord(decodeStateKey(key), change, snapshot?.createdMs ?? 0);
    const hex = (...parts: (Uint8Array | null)[]) => parts.map((one) => Buffer.from(one ?? []).toString("hex"));
    expect(hex(written.key, written.value)).toEqual(hex(key, value));
  }
});
