/** Tests the reader with directories from real Kafka clusters: intact, truncated at any byte, and with flipped bits. */
import { describe, expect, test } from "vitest";
import { baseOffsetAt, lastOffsetAt, splitBatches } from "../../../../src/protocol/records/batch.js";
import { credentialOf, readCredential, saltPassword } from "../../../../src/protocol/security/scram.js";
import { snapshotsAmong } from "../../../../src/tools/takeover/kraft/snapshot.js";
import type { KafkaCluster } from "../../../../src/tools/takeover/types.js";
import { drawsFrom } from "../../../draws.js";
import { goldenFile, goldenList } from "../../../golden.js";
import { checkpoint, type Files, fixtures, read, segment, without } from "./folders.js";

const SNAPSHOTS = /\d\.checkpoint$/;
const stateOf = ({ rank, voters, brokers, topics, kept, nextProducerId }: KafkaCluster) => ({
  rank,
  voters,
  brokers,
  topics,
  kept,
  nextProducerId,
});
const keptOf = ({ kept }: KafkaCluster, ...types: readonly string[]) =>
  kept.flatMap(({ type, name, values }) =>
    types.includes(type) ? Object.entries(values).map(([key, value]) => ({ type, name, key, value })) : [],
  );

describe.each(fixtures())("$name", ({ name, files, dump, read: seen }) => {
  const log = files[segment(0)] ?? Buffer.alloc(0);
  const { spans } = splitBatches(log);
  const snapshots = snapshotsAmong(Object.keys(files).map((path) => path.replace(/.*\//, "")));
  const bare = without(files, /\d\.(checkpoint|snapshot)$/);
  /** Returns only the log files, up to an offset. */
  const upTo = (end: number): Files => {
    const next = spans.find(({ position }) => baseOffsetAt(log, position) >= end);
    return { ...bare, [segment(0)]: log.subarray(0, next?.position) };
  };
  const section = (wanted: string) =>
    seen.flatMap(([of, key, value]) => (of === wanted ? [[key, value] as const] : []));

  // No client has read the directory that was recorded after a restart.
  if (seen.length > 0)
    test("matches what Kafka's client read", async () => {
      const cluster = await read(files);
      expect(cluster).toMatchObject({ clusterId: section("cluster id")[0]?.[1], refusals: [], notes: [] });
      expect(cluster.version).toBe(/\d\.\d+/.exec(name)?.[0]);
      expect(Object.fromEntries(cluster.topics.map((topic) => [topic.name, topic.id]))).toEqual(
        Object.fromEntries(section("topic ids")),
      );
      const replicas = cluster.topics.flatMap((topic) =>
        topic.partitions.map((partition, i) => [`${topic.name}-${i}`, `[${partition.replicas.join(", ")}]`]),
      );
      expect(Object.fromEntries(replicas)).toEqual(Object.fromEntries(section("replicas")));
      const settings = keptOf(cluster, "topic", "broker").map((one) => [`${one.name} ${one.key}`, `${one.value} set`]);
      expect(Object.fromEntries(settings)).toMatchObject(Object.fromEntries(section("settings")));
      expect(settings.filter(([key]) => key?.startsWith("gone "))).toEqual([]);

      const acls = section("ACLs").map(([text]) => {
        const [type, resource, pattern, principal, host, operation, permission] = Array.from(
          text.matchAll(/=([^,()]+)[,)]/g),
          ([, value = ""]) => value,
        );
        const word = (upper = "") => upper.toLowerCase().replace("_", "-");
        return `${word(type)}/${word(pattern)}/${resource} ${word(permission)} ${word(operation)} ${host} ${principal}`;
      });
      expect(
        keptOf(cluster, "acl")
          .map((one) => `${one.name} ${one.key}`)
          .sort(),
      ).toEqual(acls.sort());
      const security = keptOf(cluster, "user", "client", "user-client", "ip");
      expect(security.filter(({ key }) => !key.startsWith("SCRAM")).map((one) => Object.values(one).join(" "))).toEqual(
        [
          "client importer producer_byte_rate 7000000",
          "ip 192.0.2.7 connection_creation_rate 100",
          "user-client bob%2Fops%40example.com/night%20job request_percentage 150.5",
          "user  consumer_byte_rate 900000000",
          "user alice producer_byte_rate 50000000",
        ],
      );
      const users = security.flatMap(({ name: user, key: mechanism, value }) => {
        const stored = readCredential(value);
        if (stored === null || (mechanism !== "SCRAM-SHA-256" && mechanism !== "SCRAM-SHA-512")) return [];
        const saltedPassword = saltPassword(mechanism, "the same as before", stored);
        expect(credentialOf(mechanism, { ...stored, saltedPassword })).toEqual(stored);
        return [[`${user} ${mechanism.replaceAll("-", "_")}`, String(stored.iterations)]];
      });
      expect(Object.fromEntries(users)).toEqual(Object.fromEntries(section("users")));
    });

  test("the log alone gives the leaders and epochs that Kafka's dump tool shows in the newest snapshot", async () => {
    const { topics, nextProducerId } = await read(upTo(snapshots[0]?.end ?? 0));
    const dumped = (type: string) => dump.flatMap((record) => (record.type === type ? [record.data] : []));
    expect(topics.flatMap(({ partitions }) => partitions)).toHaveLength(dumped("PARTITION_RECORD").length);
    expect(dumped("PARTITION_RECORD").length).toBeGreaterThan(0);
    for (const data of dumped("PARTITION_RECORD")) {
      const { topicId, partitionId, replicas, isr, leader, leaderEpoch, partitionEpoch } = data;
      const elrs = { elr: data["eligibleLeaderReplicas"] ?? [], lastKnownElr: data["lastKnownElr"] ?? [] };
      expect(topics.find(({ id }) => id === topicId)?.partitions[Number(partitionId)]).toEqual({
        ...{ replicas, isr, leaderEpoch, partitionEpoch, ...elrs },
        leader: leader === -1 ? null : leader,
        isMoving: false,
      });
    }
    expect(Number(nextProducerId)).toBe(dumped("PRODUCER_IDS_RECORD")[0]?.["nextProducerId"] ?? 0);
  });

  test("each snapshot equals the log before it, and with the rest of the log gives the final state", async () => {
    const whole = stateOf(await read(bare));
    for (const { end, epoch } of snapshots.filter((one) => one.end > 0)) {
      const only = { [checkpoint(end, epoch)]: files[checkpoint(end, epoch)] ?? Buffer.alloc(0) };
      expect(stateOf(await read({ ...without(bare, /\.log$/), ...only }))).toEqual(stateOf(await read(upTo(end))));
      expect(stateOf(await read({ ...bare, ...only }))).toEqual(whole);
    }
  });

  test("a log that is truncated at any byte gives the state after its last complete batch", async () => {
    const draw = drawsFrom(log.length);
    for (let round = 0; round < 8; round++) {
      const cut = draw(log.length);
      const last = spans.findLast(({ position, bytes }) => position + bytes <= cut);
      const end = last === undefined ? 0 : lastOffsetAt(log, last.position) + 1;
      const rest = Buffer.alloc(draw(2) * draw(200), 0xff); // the file may be longer than what was written
      const cluster = await read({ ...bare, [segment(0)]: Buffer.concat([log.subarray(0, cut), rest]) });
      // A real migration's log that is truncated before its end looks like a migration in progress.
      const expected = name.includes("migrated") ? [[], ["migration-under-way"]] : [[]];
      expect(expected, `cut at ${cut}`).toContainEqual(cluster.refusals.map(({ code }) => code));
      expect(cluster.rank[1], `cut at ${cut}`).toBe(BigInt(end));
      expect(stateOf(cluster), `cut at ${cut}`).toEqual(stateOf(await read(upTo(end))));
    }
  });

  test("a flipped bit or truncated snapshot gives the full state or an error; only the last batch may tear", async () => {
    const draw = drawsFrom(log.length + 1);
    const whole = stateOf(await read(files));
    const lastBatch = spans.at(-1)?.position ?? 0;
    const paths = Object.keys(files).filter((path) => SNAPSHOTS.test(path));
    for (let round = 0; round < 25; round++) {
      const path = draw(3) === 0 ? (paths.at(-1) ?? "") : segment(0);
      const bytes = Buffer.from(files[path] ?? []);
      const inHeader = (spans[draw(spans.length - 1)]?.position ?? 0) + draw(27);
      const at = path === segment(0) ? (draw(2) === 0 ? inHeader : draw(lastBatch)) : draw(bytes.length);
      bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << draw(8)), at);
      const left = path !== segment(0) && draw(2) === 0 ? bytes.subarray(0, at) : bytes;
      const cluster = await read({ ...(path === segment(0) && draw(2) === 0 ? bare : files), [path]: left });
      if (cluster.refusals.length === 0) expect(stateOf(cluster), `${path} at ${at}`).toEqual(whole);
      else expect(cluster).toMatchObject({ refusals: [{ code: "metadata-damaged" }], rank: [-1, -1n], topics: [] });
    }
  });
});

test("a quorum that was formatted with its voters names them", async () => {
  const folder = "disk/broker/__cluster_metadata-0";
  const files = goldenList(folder).map(
    (name) => [`__cluster_metadata-0/${name}`, goldenFile(`${folder}/${name}`)] as const,
  );
  const cluster = await read(Object.fromEntries(files));
  expect(cluster).toMatchObject({ refusals: [], notes: [], voters: [{ host: "127.0.0.1" }], brokers: { length: 1 } });
});
