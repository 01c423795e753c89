/** Metadata images: immutability, columnar storage, snapshots and the metadata feed. */
import { describe, expect, test } from "vitest";
import { epoch, nodeId, uuid, type NodeId, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import { changesBetween, ChangeLog } from "../../../src/controller/metadata/change-log.js";
import { checkImage } from "../../../src/controller/metadata/image-invariants.js";
import { ClusterImage, TopicState } from "../../../src/controller/metadata/image-implementation.js";
import { DirectoryTable } from "../../../src/controller/metadata/directory-table.js";
import { PackedPartitionTable, type PartitionState } from "../../../src/controller/metadata/packed-partition-table.js";
import { Publisher, type FeedMessage } from "../../../src/controller/metadata/stream-to-brokers.js";
import {
  decodeBatch,
  encodeBatch,
  FEATURE_LEVEL,
  UnknownRecord,
  type MetadataRecord,
} from "../../../src/controller/metadata/records.js";
import { replay } from "../../../src/controller/metadata/replay.js";
import { SNAPSHOT_BLOCK_BYTES, snapshotBlocks, SnapshotLoader } from "../../../src/controller/metadata/snapshot.js";
import { SortedMap } from "../../../src/controller/metadata/sorted-map.js";
import {
  effectiveMinIsr,
  effectiveTopicSettings,
  TOPIC_SETTINGS,
  topicSetting,
  topicSettingValues,
} from "../../../src/controller/metadata/topic-settings.js";
import { invalidReason } from "../../../src/controller/metadata/parse-setting-value.js";
import { Packr } from "msgpackr";

const id = (prefix: string, n: number) => uuid(prefix + String(n).padStart(21, "0"));
const nodes = (...ids: readonly number[]): NodeId[] => ids.map(nodeId);

function row(n: number): PartitionState {
  const first = n % 3;
  const replicas = nodes(1 + first, 1 + ((first + 1) % 3), 1 + ((first + 2) % 3));
  return {
    replicas,
    directories: replicas.map((one) => id("d", one)),
    isr: replicas,
    elr: [],
    lastKnownElr: [],
    leader: replicas[0] ?? null,
    leaderEpoch: epoch(0),
    partitionEpoch: 0,
    recovering: false,
  };
}

function brokers(): MetadataRecord[] {
  return [1, 2, 3].map((n) => ({
    kind: "broker-registered",
    id: nodeId(n),
    incarnation: id("i", n),
    directories: [id("d", n)],
    rack: null,
    listeners: [],
    nodePort: { host: "h", port: n },
    features: { min: 1, max: 1 },
    secret: "s",
  }));
}

function topic(n: number, partitions: number): MetadataRecord[] {
  const topicId = id("t", n);
  return [
    { kind: "topic-made", topicId, name: `topic-${n}` },
    { kind: "partitions-made", topicId, first: 0, rows: Array.from({ length: partitions }, (_, i) => row(i)) },
  ];
}

function base(topics: number, partitions: number): ClusterImage {
  let image = replay(
    ClusterImage.empty,
    [{ kind: "cluster", clusterId: "c" }, { kind: "feature-level", level: 1 }, ...brokers()],
    1n,
  );
  for (const one of image.brokers())
    image = replay(
      image,
      [{ kind: "broker-changed", id: one.id, epoch: 1n, fenced: false, stopping: false }],
      image.position + 1n,
    );
  for (let n = 0; n < topics; n++) image = replay(image, topic(n, partitions), image.position + 1n);
  return image;
}

function change(image: ClusterImage, n: number, indexes: readonly number[]): MetadataRecord {
  const state = image.topicById(id("t", n));
  if (state === null) throw new Error("it exists");
  return {
    kind: "partitions-changed",
    topicId: state.id,
    rows: indexes.map((index) => {
      const p = state.existing(index);
      return {
        index,
        isr: p.isr.slice(0, 2),
        elr: p.isr.slice(2),
        lastKnownElr: [],
        leader: p.isr[1] ?? null,
        leaderEpoch: epoch(p.leaderEpoch + 1),
        partitionEpoch: p.partitionEpoch + 1,
        recovering: true,
        directories: null,
        unclean: false,
      };
    }),
  };
}

function loaded(image: ClusterImage): ClusterImage {
  const loader = new SnapshotLoader();
  for (const block of snapshotBlocks(image)) {
    expect(block.length).toBeLessThanOrEqual(SNAPSHOT_BLOCK_BYTES);
    loader.add(block);
  }
  return loader.finish();
}

describe("metadata images are immutable values", () => {
  test("later records do not change an existing image", () => {
    const before = base(3, 200);
    const p = before.topic("topic-1")?.partition(130);
    const after = replay(before, [change(before, 1, [130, 131])], before.position + 1n);
    expect(before.topic("topic-1")?.partition(130)).toEqual(p);
    expect(after.topic("topic-1")?.partition(130)).toMatchObject({
      leaderEpoch: 1,
      partitionEpoch: 1,
      recovering: true,
    });
    expect(after.topic("topic-1")?.partition(129)).toEqual(before.topic("topic-1")?.partition(129));
    expect(after.topic("topic-0")).toBe(before.topic("topic-0"));
    checkImage(before);
  });

  test("the delta collected during replay equals the difference between the images, even across a snapshot", () => {
    const before = base(3, 200);
    const gathered = new ChangeLog();
    const batch: MetadataRecord[] = [
      change(before, 1, [7, 199]),
      { kind: "topic-deleted", topicId: id("t", 2) },
      ...topic(9, 2),
      { kind: "config-changed", type: "topic", name: "topic-0", changes: [{ name: "retention.ms", value: "1" }] },
    ];
    const after = replay(before, batch, before.position + 1n, gathered);
    for (const found of [
      changesBetween(before, after),
      changesBetween(before, loaded(after)),
      changesBetween(loaded(before), after),
    ]) {
      expect(found.topicsCreated).toEqual(gathered.topicsCreated);
      expect(found.topicsDeleted).toEqual(gathered.topicsDeleted);
      expect(found.partitions).toEqual(gathered.partitions);
      expect(found.configs).toEqual(gathered.configs);
    }
  });

  test("images that differ only in their directory numbering are equal", () => {
    const made = (table: readonly Uuid[], dirs: readonly Uuid[]) => {
      const directories = new DirectoryTable(table);
      const row = {
        replicas: [1, 2, 3].map(nodeId),
        isr: [1, 2, 3].map(nodeId),
        elr: [],
        lastKnownElr: [],
        leader: nodeId(1),
      };
      const state = { ...row, leaderEpoch: epoch(0), partitionEpoch: 0, recovering: false };
      const columns = PackedPartitionTable.empty.append([{ ...state, directories: dirs }], directories);
      return new TopicState(id("t", 0), "t", columns, directories);
    };
    const [first, second, third, fourth] = [1, 2, 3, 4].map((n) => id("d", n)) as [Uuid, Uuid, Uuid, Uuid];
    const one = made([first, second, third], [first, second, third]);
    expect(one.samePartition(made([fourth, third, first, second], [first, second, third]), 0)).toBe(true);
    expect(one.samePartition(made([first, second, fourth], [first, second, fourth]), 0)).toBe(false);
  });

  test("the partition table grows by any number of rows, with any replication factor", () => {
    let image = base(0, 0);
    const topicId = id("t", 0);
    image = replay(image, [{ kind: "topic-made", topicId, name: "w" }], image.position + 1n);
    const rows: PartitionState[] = [];
    for (const count of [1, 62, 1, 1, 64, 127, 3]) {
      const fresh = Array.from({ length: count }, (_, i) => {
        const full = row(rows.length + i);
        const width = 1 + ((rows.length + i) % 3);
        const replicas = full.replicas.slice(0, width);
        return { ...full, replicas, directories: full.directories.slice(0, width), isr: replicas };
      });
      image = replay(
        image,
        [{ kind: "partitions-made", topicId, first: rows.length, rows: fresh }],
        image.position + 1n,
      );
      rows.push(...fresh);
    }
    rows.forEach((state, index) =>
      expect(image.topicById(topicId)?.partition(index)).toEqual({
        topicId,
        index,
        ...state,
        adding: [],
        removing: [],
      }),
    );
    expect(image.partitionCount).toBe(rows.length);
    expect(image.topicById(topicId)?.partition(rows.length)).toBeNull();
    expect(image.topicById(topicId)?.partition(-1)).toBeNull();
    expect(image.topicById(topicId)?.partition(0.5)).toBeNull();
  });
});

describe("records", () => {
  test("an unknown record type or version stops replay before any record of the batch is applied", () => {
    const packr = new Packr({ useRecords: false });
    const known = [...brokers()];
    expect(decodeBatch(encodeBatch(known))).toEqual(known);
    expect(() =>
      decodeBatch(
        packr.pack([
          ["producer-ids", 1, { next: 5n, broker: 1 }],
          ["from-the-future", 1, {}],
        ]),
      ),
    ).toThrow(UnknownRecord);
    expect(() => decodeBatch(packr.pack([["producer-ids", 2, { next: 5n, broker: 1 }]]))).toThrow(/version 2/);
  });

  test.each([
    [
      "a partition epoch that skips",
      (image: ClusterImage) => ({
        ...change(image, 0, [0]),
        rows: [{ ...(change(image, 0, [0]) as { rows: readonly object[] }).rows[0], partitionEpoch: 2 }],
      }),
    ],
    [
      "a leader that changes within its epoch",
      (image: ClusterImage) => ({
        ...change(image, 0, [0]),
        rows: [{ ...(change(image, 0, [0]) as { rows: readonly object[] }).rows[0], leaderEpoch: 0 }],
      }),
    ],
    ["a topic id that is reused", () => ({ kind: "topic-made", topicId: id("t", 0), name: "other" })],
    ["a name that is taken", () => ({ kind: "topic-made", topicId: id("t", 99), name: "topic-0" })],
    ["a producer id twice", () => ({ kind: "producer-ids", next: 0n, broker: nodeId(1) })],
    ["a registration that replaces a live broker", () => brokers()[0]],
  ])("replay rejects %s", (_, make) => {
    const image = base(1, 2);
    expect(() => replay(image, [make(image) as MetadataRecord], image.position + 1n)).toThrow();
  });
});

describe("the metadata feed", () => {
  function follower(publisher: Publisher, from: bigint, room = Infinity) {
    const seen: FeedMessage[] = [];
    let left = room;
    const handle = publisher.follow(from, (message) => {
      seen.push(message);
      return --left > 0;
    });
    return {
      seen,
      handle,
      more: (n: number) => {
        left = n;
        handle.pump();
      },
    };
  }

  /** The image that a broker builds from these feed messages. */
  function imageOf(messages: readonly FeedMessage[], start = ClusterImage.empty): ClusterImage {
    let image = start;
    let loader: SnapshotLoader | null = null;
    for (const message of messages) {
      if (message.kind === "snapshot") {
        if (message.first) loader = new SnapshotLoader();
        loader?.add(message.block);
        if (message.last && loader !== null) image = loader.finish();
      } else if (message.kind === "batches")
        for (const batch of message.batches) image = replay(image, decodeBatch(batch.bytes), batch.position);
    }
    return image;
  }

  function published(limits?: { recentMaxBytes: number; recentMaxCount: number }) {
    const publisher = new Publisher(limits);
    const say = (batch: readonly MetadataRecord[]): void => {
      const bytes = encodeBatch(batch);
      // positions have gaps for no-op and membership entries
      publisher.applied(replay(publisher.image, decodeBatch(bytes), publisher.image.position + 3n), bytes);
    };
    say([
      { kind: "cluster", clusterId: "c" },
      { kind: "feature-level", level: 1 },
    ]);
    say(brokers());
    return { publisher, say };
  }

  const bytesOf = (image: ClusterImage): Buffer => Buffer.concat([...snapshotBlocks(image)]);

  test("resumes from a position while its batches are retained, and otherwise sends a snapshot", () => {
    const { publisher, say } = published({ recentMaxBytes: 1 << 20, recentMaxCount: 3 });
    const early = follower(publisher, 0n);
    for (let n = 0; n < 5; n++) say(topic(n, 4));
    const late = follower(publisher, 3n);
    const near = follower(publisher, publisher.image.position - 3n);
    expect(late.seen[0]?.kind).toBe("snapshot");
    expect(near.seen.map((message) => message.kind)).toEqual(["batches"]);
    say(topic(7, 1));
    for (const one of [early, late]) expect(bytesOf(imageOf(one.seen)).equals(bytesOf(publisher.image))).toBe(true);
    expect(follower(publisher, publisher.image.position).seen).toEqual([
      { kind: "current", position: publisher.image.position },
    ]);
  });

  test("subscribers get a committed batch before the publisher replays it, even if they need a snapshot", () => {
    const { publisher, say } = published({ recentMaxBytes: 1 << 20, recentMaxCount: 1 });
    const before = publisher.image;
    const followers = [follower(publisher, 0n)];
    const bytes = encodeBatch(topic(1, 4));
    const after = replay(before, decodeBatch(bytes), before.position + 2n);
    publisher.committed({ position: after.position, bytes }, () => {
      followers.push(follower(publisher, 0n));
      expect(followers.map((one) => imageOf(one.seen).position)).toEqual(followers.map(() => after.position));
      return after;
    });
    say(topic(2, 1));
    for (const one of followers) expect(bytesOf(imageOf(one.seen)).equals(bytesOf(publisher.image))).toBe(true);
  });

  test("a slow follower blocks no other follower, and resumes at its position, even within an outdated snapshot", () => {
    const { publisher, say } = published({ recentMaxBytes: 1 << 20, recentMaxCount: 2 });
    for (let n = 0; n < 40; n++) say(topic(n, 300));
    const slow = follower(publisher, 0n, 1);
    const quick = follower(publisher, 0n);
    for (let n = 40; n < 50; n++) say(topic(n, 3));
    slow.more(2);
    say(topic(60, 1));
    slow.more(Infinity);
    for (const one of [slow, quick]) expect(bytesOf(imageOf(one.seen)).equals(bytesOf(publisher.image))).toBe(true);
    slow.handle.close();
    say(topic(61, 1));
    expect(imageOf(slow.seen).topic("topic-61")).toBeNull();
    expect(publisher.followerCount).toBe(1);
  });
});

test("a sorted map behaves like a Map with ordered keys, and updates leave earlier versions unchanged", () => {
  let map = SortedMap.empty<number>();
  const model = new Map<string, number>();
  let draw = 1;
  for (let i = 0; i < 4000; i++) {
    draw = (draw * 48_271) % 2_147_483_647;
    const key = `k${draw % 700}`;
    const before = [...map.entries()].length;
    const next: SortedMap<number> = draw % 3 === 0 ? map.without(key) : map.with(key, i);
    if (draw % 3 === 0) model.delete(key);
    else model.set(key, i);
    if (i % 100 === 0) expect([...map.entries()].length).toBe(before);
    map = next;
    expect(map.get(key)).toBe(model.get(key));
  }
  expect(map.size).toBe(model.size);
  expect([...map.entries()]).toEqual([...model].sort(([a], [b]) => (a < b ? -1 : 1)));
  expect([...map.entries("k1")]).toEqual(
    [...model].filter(([key]) => key.startsWith("k1")).sort(([a], [b]) => (a < b ? -1 : 1)),
  );
});

describe("settings of topics", () => {
  test("every default passes its own validation", () => {
    for (const setting of TOPIC_SETTINGS)
      if (
        setting.default !== null &&
        setting.default !== "" &&
        setting.orIn?.includes(Number(setting.default)) !== true
      )
        expect(invalidReason(setting, setting.default), setting.name).toBeNull();
  });

  test("precedence is topic, broker, cluster, static file, default; settings in hours are converted", () => {
    let image = base(1, 1);
    const set = (type: "topic" | "broker", name: string, key: string, value: string): void => {
      image = replay(
        image,
        [{ kind: "config-changed", type, name, changes: [{ name: key, value }] }],
        image.position + 1n,
      );
    };
    const defaults = { brokerId: nodeId(1), given: (name: string) => (name === "log.retention.hours" ? "2" : null) };
    const value = () => effectiveTopicSettings(image, "topic-0", defaults).number("retention.ms");
    expect(effectiveTopicSettings(image, "topic-0", { ...defaults, given: () => null }).number("retention.ms")).toBe(
      604_800_000,
    );
    expect(value()).toBe(7_200_000);
    set("broker", "", "log.retention.ms", "3");
    expect(value()).toBe(3);
    set("broker", "1", "log.retention.ms", "4");
    set("broker", "2", "log.retention.ms", "9");
    expect(value()).toBe(4);
    set("topic", "topic-0", "retention.ms", "5");
    expect(value()).toBe(5);
    const setting = topicSetting("retention.ms");
    expect(setting && topicSettingValues(image, "topic-0", setting, defaults).map((one) => one.source)).toEqual([
      "topic",
      "broker",
      "cluster",
      "static",
      "default",
    ]);
  });

  test("min.insync.replicas is capped at the replication factor", () => {
    expect(effectiveMinIsr(base(1, 1), "topic-0", 3, { brokerId: null, given: () => "5" })).toBe(3);
  });
});

test("a feature level newer than the build supports is rejected, both in a snapshot and in a record", () => {
  const newer = ClusterImage.empty.with({ featureLevel: FEATURE_LEVEL + 1 });
  const loader = new SnapshotLoader();
  expect(() => [...snapshotBlocks(newer)].forEach((block) => loader.add(block))).toThrow("run a newer build");
  expect(() => replay(ClusterImage.empty, [{ kind: "feature-level", level: FEATURE_LEVEL + 1 }], 1n)).toThrow(
    "run a newer build",
  );
});
