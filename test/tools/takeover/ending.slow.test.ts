/** `undo` and `finish`. With KONTIKI_TAKEOVER_CRASHES=all they crash at every step instead of at a sample of steps. */
import { describe, expect, test } from "vitest";
import { deleteTopics } from "../../../src/client/admin/topics.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { ourDirectoryIn } from "../../../src/node/kafka-migration-marker-file.js";
import { BROKER_PORT, DATA } from "../../../src/testing/simulator/cluster/node.js";
import { finishTakeover } from "../../../src/tools/takeover/finish-or-undo/finish.js";
import { undoTakeover } from "../../../src/tools/takeover/finish-or-undo/undo.js";
import { BESIDE, crashTests, filesOf, kafkaPaths, run, served, stateOf } from "./ending-stage.js";
import { APART, ONE, onStage, THREE, type TakeoverStage } from "./steps/takeover-stage.js";

const FIRST = `${DATA}/kafka0`;
const SEGMENT = `${FIRST}/orders-0/00000000000000000000.log`;

const write = (stage: TakeoverStage, path: string, content: string | Uint8Array, id = 1) =>
  stage.machine(id).disk.replaceFile(path, Buffer.from(content));

const STEP = process.env["KONTIKI_TAKEOVER_CRASHES"] === "all" ? 1 : 47;

describe("with Kontiki's directories inside Kafka's", { timeout: 300_000 }, () => crashTests(ONE, STEP));
describe("with Kontiki's directories next to Kafka's", { timeout: 300_000 }, () => crashTests(BESIDE, STEP));

describe("undo", () => {
  test("removes nothing while the node runs, in a dry run, or without confirmation", () =>
    served(ONE, async (stage) => {
      expect((await run(stage, undoTakeover)).result).toEqual(["in-use"]);
      stage.machine(1).crash();
      const before = stage.ownPaths(1);
      expect((await run(stage, undoTakeover, { answer: null })).result).toMatchObject({ changed: false });
      expect((await run(stage, undoTakeover, { answer: false })).result).toEqual(["declined"]);
      expect(stage.ownPaths(1)).toEqual(before);
    }));

  test.each([
    ["a closed segment", SEGMENT],
    ["the last segment", SEGMENT.replace("0.log", "2.log")],
    ["the metadata", `${FIRST}/__cluster_metadata-0`],
    ["meta.properties", `${DATA}/kafka1/meta.properties`],
  ])("is rejected if Kafka has lost %s", (_, path) =>
    onStage(ONE, async (stage) => {
      await stage.takeOver();
      await run(stage, ({ disk }) => (/\.\w+$/.test(path) ? disk.unlink(path) : disk.removeTree(path)));
      expect((await run(stage, undoTakeover)).result).toEqual(["kafka-incomplete"]);
      expect(stateOf(stage)).toBe("done");
    }),
  );

  test("is rejected if Kafka's logs were removed together with their checkpoints", () =>
    onStage(ONE, async (stage) => {
      await stage.takeOver();
      await run(stage, async ({ disk }) => {
        await disk.removeTree(`${DATA}/kafka1/orders-1`);
        await disk.unlink(`${DATA}/kafka1/replication-offset-checkpoint`);
      });
      expect((await run(stage, undoTakeover)).result).toEqual(["kafka-incomplete"]);
    }));

  test("cleans up a controller that took part without any of Kafka's files", () =>
    onStage({ ...APART, isBeside: false }, async (stage) => {
      stage.wipe(1);
      await stage.takeOver();
      expect((await run(stage, undoTakeover)).result).toMatchObject({ changed: true });
      expect(stage.ownPaths(1)).toEqual([]);
    }));

  test("succeeds even if Kafka has run again since the takeover", () =>
    onStage(BESIDE, async (stage) => {
      await stage.takeOver();
      stage.runKafkaAgain();
      expect((await run(stage, undoTakeover)).result).toMatchObject({ changed: true });
    }));

  test("is rejected while another node runs, except on a broker that the cluster has left out", () =>
    onStage(THREE, async (stage) => {
      const undo = async (id: number) => (await run(stage, undoTakeover, { id })).result;
      await stage.takeOver();
      stage.start(1, 2);
      await stage.expectServed();
      expect(await undo(3)).toEqual(["cluster-running"]);
      for (const id of [1, 2]) stage.machine(id).crash();
      for (const id of [1, 2]) expect(await undo(id)).toMatchObject({ changed: true });
      await stage.takeOver([1, 2], { without: [3] });
      stage.start(1, 2);
      await stage.expectServed();
      expect(await undo(3)).toMatchObject({ changed: true });
    }));

  test("needs consent if invalid settings prevent the check for running nodes", () =>
    onStage(THREE, async (stage) => {
      const undo: typeof undoTakeover = (world, source, options) =>
        undoTakeover(world, source, { ...options, config: undefined });
      await stage.takeOver();
      expect((await run(stage, undo)).result).toEqual(["not-verified"]);
      expect((await run(stage, undo, { acceptLoss: ["unverified:cluster"] })).result).toMatchObject({ changed: true });
    }));

  test("restores the log start offsets that a failed start of Kafka has erased", () =>
    onStage(ONE, async (stage) => {
      const [path, starts] = [`${FIRST}/log-start-offset-checkpoint`, "0\n1\norders 0 1\n"];
      write(stage, path, starts);
      const interrupted = stage.run(1);
      await stage.until("it has built", () => stateOf(stage) === "built");
      stage.machine(1).crash();
      await stage.results(interrupted);
      write(stage, path, "0\n0\n");
      expect(await stage.takeOver()).toEqual([["log-starts-lost"]]);
      expect((await run(stage, undoTakeover)).shown).toContain("the rollback restores: orders-0");
      expect(Buffer.from(filesOf(stage).find((file) => file.path === path)?.bytes ?? []).toString()).toBe(starts);
    }));

  test("blocks a finish while it waits for confirmation", () =>
    served(ONE, async (stage) => {
      stage.machine(1).crash();
      const meanwhile = async () => expect((await run(stage, finishTakeover)).result).toEqual(["in-use"]);
      await run(stage, undoTakeover, { meanwhile });
      stage.expectKafkaUnchanged();
    }));

  test("keeps a directory of the same name that no takeover created", () =>
    onStage(ONE, async (stage) => {
      stage.machine(1).disk.replaceFile(`${ourDirectoryIn(FIRST)}/notes`, Buffer.from("mine"));
      expect((await run(stage, undoTakeover)).result).toEqual(["no-record"]);
    }));
});

describe("finish", () => {
  test("waits until the node has run in its cluster", () =>
    onStage(ONE, async (stage) => {
      expect((await run(stage, finishTakeover)).result).toEqual(["no-takeover"]);
      await stage.takeOver();
      expect((await run(stage, finishTakeover)).result).toEqual(["not-started"]);
      stage.expectKafkaUnchanged();
    }));

  test("works while the node runs, reports unknown files, and makes a rollback impossible", () =>
    served(ONE, async (stage) => {
      const stray = `${FIRST}/old-0.${"a".repeat(32)}-stray`;
      const unknown = [`${FIRST}/backup-1/notes`, `${SEGMENT}.bak`, `${FIRST}/server.log`];
      for (const path of [...unknown, `${stray}/${SEGMENT.slice(-24)}`])
        stage.machine(1).disk.replaceFile(path, Buffer.from("x"));
      const before = kafkaPaths(stage);
      await run(stage, finishTakeover, { answer: null });
      await run(stage, finishTakeover, { answer: false });
      expect(kafkaPaths(stage)).toEqual(before);

      const segmentBytes = filesOf(stage)
        .filter(({ path }) => /kafka\d\/orders-\d\/\d+\.log$/.test(path))
        .map(({ bytes }) => bytes.length);
      expect((await run(stage, finishTakeover)).result).toMatchObject({
        changed: true,
        unknown: expect.arrayContaining([...unknown, stray]) as unknown,
        sharedBytes: segmentBytes.reduce((a, b) => a + b),
      });
      expect(kafkaPaths(stage)).toHaveLength(4);
      stage.machine(1).crash();
      expect((await run(stage, undoTakeover)).result).toEqual(["finished"]);
    }));

  test("warns that records are lost if Kafka has run again", () =>
    served(BESIDE, async (stage) => {
      stage.runKafkaAgain();
      expect((await run(stage, finishTakeover)).result).toEqual(["kafka-ran"]);
      const acceptLoss = ["kafka-writes:orders"];
      expect((await run(stage, finishTakeover, { answer: false, acceptLoss })).shown).toMatch(
        /Kafka has run on .* will be lost/,
      );
    }));
});

describe("finishing or undoing a takeover is rejected and removes no file", () => {
  const contentOf = (stage: TakeoverStage, path: string) =>
    Buffer.from(filesOf(stage).find((file) => file.path === path)?.bytes ?? []).toString();
  const paths = (stage: TakeoverStage) => filesOf(stage).flatMap(({ path }) => (path.includes("/.lock") ? [] : path));
  const [RECORD, SECOND_RECORD] = [`${FIRST}/kontiki/takeover.json`, `${DATA}/kafka1/kontiki/takeover.json`];
  const OWNER = `${DATA}/kafka1/meta.properties`;

  test.each([
    ["a finish follows an interrupted undo", finishTakeover, RECORD, '"done"', '"undoing"', "undoing"],
    ["a finish follows an interrupted takeover", finishTakeover, RECORD, '"done"', '"built"', "not-complete"],
    ["an undo follows an interrupted finish", undoTakeover, RECORD, '"done"', '"finishing"', "finished"],
    ["a finish finds another node's disk", finishTakeover, OWNER, "node.id=1", "node.id=2", "other-folder"],
    ["a finish finds another cluster's disk", finishTakeover, OWNER, "cluster.id=", "cluster.id=x", "other-folder"],
    ["an undo finds another node's disk", undoTakeover, SECOND_RECORD, '"nodeId": 1', '"nodeId": 2', "other-folder"],
  ])("if %s", (_, ending, path, from, to, code) =>
    served(ONE, async (stage) => {
      stage.machine(1).crash();
      const [before, content] = [paths(stage).sort(), contentOf(stage, path)];
      write(stage, path, content.replace(from, to));
      expect((await run(stage, ending)).result).toEqual([code]);
      expect(paths(stage).sort()).toEqual(before);
      write(stage, path, content);
      expect((await run(stage, ending)).result).toMatchObject({ changed: true });
      expect(ending === undoTakeover ? stage.ownPaths(1) : kafkaPaths(stage)).toEqual([]);
    }),
  );

  test("if Kafka holds its lock, or the settings omit a directory of the takeover", () =>
    served(ONE, async (stage) => {
      stage.machine(1).crash();
      const before = paths(stage);
      const locked = await run(stage, (world, source, options) => {
        Object.assign(world.disk, { isLocked: (path: string) => Promise.resolve(path === `${DATA}/kafka1/.lock`) });
        return finishTakeover(world, source, options);
      });
      expect(locked.result).toEqual(["kafka-running"]);
      const partial = { environment: {}, read: () => ({ values: new Map([["log.dirs", FIRST]]), origins: new Map() }) };
      for (const ending of [finishTakeover, undoTakeover])
        expect((await run(stage, (world, _, options) => ending(world, partial, options))).result).toEqual([
          "folder-missing",
        ]);
      expect(paths(stage)).toEqual(before);
    }));
});

describe("before it removes Kafka's files, finishing a takeover checks for lost records:", () => {
  const OURS = `${FIRST}/kontiki/orders-0`;
  const name = (base: number) => `${String(base).padStart(20, "0")}.log`;
  const batch = (baseOffset: number, leaderEpoch = 2) =>
    buildBatch([{ key: null, value: Buffer.from("other"), timestamp: 1 }], { baseOffset, leaderEpoch });
  const outcome = async (stage: TakeoverStage, way: Parameters<typeof run>[2] = {}) => {
    const { result, shown } = await run(stage, finishTakeover, { answer: null, ...way });
    return Array.isArray(result) ? (/--accept-loss (\S+)/.exec(shown)?.[1] ?? shown) : "passes";
  };

  // prettier-ignore
  test.each<[string, Record<string, string | Uint8Array | null>, string]>([
    ["a truncated replica", { [name(2)]: null, [name(3)]: null }, "missing:orders"],
    ["a gap", { [name(2)]: null }, "missing:orders"],
    ["offsets that a later leader has reused", { [name(2)]: batch(2, 4) }, "missing:orders"],
    ["reused offsets that were compacted", { [name(2)]: null, compacted: "3", "leader-epoch-checkpoint": "0\n2\n2 0\n4 2\n" }, "missing:orders"],
    ["another topic id while no controller runs", { "partition.metadata": `version: 0\ntopic_id: ${"B".repeat(22)}` }, "unverified:orders"],
    ["compaction", { [name(0)]: batch(1), [name(2)]: null, compacted: "3" }, "passes"],
    ["retention", { [name(0)]: null }, "passes"],
  ])("%s", (_, files, expected) =>
    served(ONE, async (stage) => {
      stage.machine(1).crash();
      for (const [file, content] of Object.entries(files)) {
        await run(stage, ({ disk }) => disk.unlink(`${OURS}/${file}`));
        if (content !== null) write(stage, `${OURS}/${file}`, content);
      }
      expect(await outcome(stage)).toBe(expected);
      if (expected !== "passes") expect(await outcome(stage, { answer: true })).toBe(expected);
      stage.expectKafkaUnchanged();
      expect(await outcome(stage, { answer: true, acceptLoss: [expected] })).toBe("passes");
      expect(kafkaPaths(stage)).toEqual([]);
    }),
  );

  test("the batches that the takeover has not read", () =>
    served(ONE, async (stage) => {
      stage.machine(1).crash();
      write(stage, SEGMENT, Buffer.concat([batch(0), Buffer.alloc(80, 7)]));
      expect(await outcome(stage)).toBe("corrupt:orders");
    }));

  test("that a retention which Kafka did not have has deleted nothing", () =>
    onStage(ONE, async (stage) => {
      write(stage, SEGMENT, Buffer.concat([batch(0), batch(1)]));
      await run(stage, async ({ disk, clock }) =>
        disk.setModified?.(`${FIRST}/replication-offset-checkpoint`, clock.wallMs()),
      );
      await stage.takeOver();
      stage.start(1);
      await stage.until("it is ready", () => stage.nodes.get(1)?.isReady);
      stage.machine(1).crash();
      write(stage, `${FIRST}/kontiki/log-start-offset-checkpoint`, "0\n1\norders 0 2\n"); // the segment is still there
      expect(await outcome(stage)).toBe("passes");
      expect(await outcome(stage, { settings: { "log.retention.minutes": "30" } })).toBe("retention:orders");
    }));

  test("that a topic missing from the cluster was deleted, or accepted as lost in the takeover", () =>
    onStage(ONE, async (stage) => {
      write(stage, `${FIRST}/old-0/${name(0)}`, batch(0));
      expect(await stage.takeOver()).toEqual([["unknown-logs"]]);
      expect(stage.ownPaths(1)).toEqual([]);
      await stage.takeOver([1], { acceptLoss: ["unknown:old"] });
      stage.start(1);
      await stage.until("it is ready", () => stage.nodes.get(1)?.isReady);
      await deleteTopics(
        await KafkaClient.connect(stage.sim.world("client"), [{ host: "n1", port: BROKER_PORT }], 9_000),
        ["orders"],
      );
      await stage.until("it is deleted", () => !stage.ownPaths(1).includes(OURS));
      expect(await outcome(stage)).toBe("passes");
      write(stage, `${FIRST}/payments-0/${name(0)}`, batch(0));
      expect(await outcome(stage)).toBe("unknown:payments");
    }));

  test("none are lost on a broker excluded from the takeover, or in a partition assigned to other brokers", () =>
    onStage(THREE, async (stage) => {
      await stage.takeOver([1, 2], { without: [3] });
      stage.start(1, 2);
      await stage.expectServed();
      await stage.takeOver([3]);
      stage.start(3);
      await stage.expectServed();
      for (const { path, bytes } of stage.machine(2).disk.image().files)
        if (path.startsWith(`${FIRST}/orders-1/`)) write(stage, path, bytes);
      expect((await run(stage, finishTakeover)).shown).toContain("assigned to other brokers: orders-1");
      expect(await outcome(stage, { id: 3 })).toBe("passes");
      write(stage, `${FIRST}/orders-0/${name(2)}`, batch(2), 3);
      expect(await outcome(stage, { id: 3 })).toBe("missing:orders");
    }));
});

test("a broker that was left out registers without logs, even if it has learned the cluster id before", () =>
  onStage(THREE, async (stage) => {
    await stage.takeOver([1, 2], { without: [3] });
    stage.start(1, 2);
    await stage.expectServed();
    await stage.takeOver([3]);
    const path = `${ourDirectoryIn(FIRST)}/meta.properties`;
    const cluster = /^cluster\.id=.+$/m.exec(String(Buffer.from(stage.machine(1).disk.durable(path) ?? [])))?.[0];
    expect(cluster).toBeDefined();
    write(stage, path, `version=1\n${cluster}\nnode.id=3\ndirectory.id=bA5H7nL_RZ_beZE2wg_XTg\n`, 3);
    stage.start(3);
    await stage.expectServed();
  }));
