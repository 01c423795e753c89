/**
 * MirrorMaker 2, exactly once, from Apache Kafka to three nodes and back, while it and a leader are killed. It keeps records and their order, and not their offsets: the checks
 * say where those differ. The topic that goes back has come by `kontiki copy`, so that Java's consumer reads what that writes.
 */
import { until } from "../nodes.mjs";
import { bounds, check, commit, committed, copy, create, difference, exactlyOnce, fill, kill, mirror, MIRROR_SETTINGS, read, run, say, startNodes, TOPICS, total, write, writeTransactions } from "./kit.mjs"; // prettier-ignore

await run("MirrorMaker 2", async () => {
  const old = await startNodes(1, { kafka: true });
  const ours = await startNodes(3, { kafka: false });
  await fill(old);
  await create(old, "returns");
  await writeTransactions(old, "returns");
  await copy(old, ours, "--topic", "returns").result;
  await old.ask((admin) => admin.deleteTopics({ topics: ["returns"] }));
  await commit(old, "drained", "orders", 0);
  await commit(old, "lagging", "orders", 5_000);
  await commit(ours, "refunds", "returns", 0);
  say("both have their records");

  const settings = {
    ...MIRROR_SETTINGS,
    ...exactlyOnce("old", "new"),
    ...exactlyOnce("new", "old"),
    "old->new.enabled": true,
    "old->new.topics": TOPICS.join(),
    "new->old.enabled": true,
    "new->old.topics": "returns",
  };
  const first = await mirror({ old, new: ours }, settings);
  await until(300, "records arrive both ways", async () => (await total(ours, "orders")) > 0 && (await total(old, "returns")) > 0); // prettier-ignore
  const writeBoth = () => Promise.all([write(old, "orders", 10_000), write(ours, "returns", 5_000)]);
  await writeBoth();
  const leader = await ours.leaderOf("orders", 0);
  await Promise.all([kill(first), ours.kill(leader)]);
  ours.launch(leader);
  await until(60, "all replicas are in sync", () => ours.inSync(["orders", "returns"]));
  const [visible, written] = [await read(ours, "orders"), await read(ours, "orders", "read_uncommitted")];
  say(`killed with ${visible.length} records committed and ${written.length} written of ${await total(old, "orders")}`);
  await writeBoth();
  await mirror({ old, new: ours }, settings);

  const ways = [...TOPICS.map((topic) => [topic, old, ours]), ["returns", ours, old]];
  for (const [topic, from, to] of ways) {
    const wanted = await read(from, topic);
    let got = [];
    await until(300, `${topic} has arrived`, async () => (got = await read(to, topic)).length >= wanted.length);
    const differs = difference(wanted, got, "offset", ...(topic === "stamped" ? ["tstype"] : []));
    const way = from === old ? "from" : "back to";
    check(`mirror: ${topic} ${way} Apache Kafka has its ${wanted.length} records once, in order`, !differs, differs);
    if (topic === "stamped") {
      check("mirror: LogAppendTime becomes CreateTime, with the same times", got[0].tstype === "create", got[0].tstype);
      continue;
    }
    const moved = wanted.findIndex(({ offset }, i) => offset !== got[i].offset);
    const where = `${wanted[moved]?.offset} becomes ${got[moved]?.offset}`;
    check(
      `mirror: ${topic} does not keep its offsets: ${where}`,
      moved >= 0,
      "docs/start/mirrormaker.md says otherwise",
    );
  }

  /** Records that a group has yet to read. */
  const unread = async (nodes, group, topic) => {
    const offsets = await committed(nodes, group, topic);
    if (offsets.includes(-1)) return Infinity;
    return (await read(nodes, topic)).filter(({ partition, offset }) => offset >= offsets[partition]).length;
  };
  for (const [group, topic, from, to] of [
    ["drained", "orders", old, ours],
    ["refunds", "returns", ours, old],
  ]) {
    await commit(from, group, topic, "latest");
    await until(180, `${group} is at the end`, async () => (await unread(to, group, topic)) === 0);
    const ends = (await bounds(to, topic)).map(([, end]) => end);
    const offsets = await committed(to, group, topic);
    check(`mirror: a group at the end of ${topic} reads nothing again`, offsets.every((one, i) => one <= ends[i]), offsets); // prettier-ignore
  }
  const again = (await unread(ours, "lagging", "orders")) - (await unread(old, "lagging", "orders"));
  check(`mirror: a group that lags skips nothing, and ${again === Infinity ? "gets no offsets" : `reads ${again} records again`}`, again >= 0); // prettier-ignore
  const { resources } = await ours.ask((admin) => admin.describeConfigs({ resources: [{ type: 2, name: "prices" }] }));
  const policy = resources[0].configEntries.find(({ configName }) => configName === "cleanup.policy").configValue;
  check("mirror: a topic has its settings", policy === "compact", policy);
});
