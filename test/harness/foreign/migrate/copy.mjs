/** `kontiki copy` from Apache Kafka to three nodes, while first the copier and then a leader of the target are killed. librdkafka reads both sides. */
import { until } from "../nodes.mjs";
import { bounds, check, commit, committed, copy, difference, fill, kill, read, run, say, startNodes, TOPICS, total, write } from "./kit.mjs"; // prettier-ignore

await run("copy from Apache Kafka", async () => {
  const old = await startNodes(1, { kafka: true });
  const ours = await startNodes(3, { kafka: false });
  await fill(old);
  await commit(old, "billing", "orders", 1_234);
  await commit(old, "billing", "paid", "latest");
  say("Apache Kafka has its records");

  const all = await total(old, "orders");
  const beyond = async (count) => {
    await until(60, `more than ${count} records are copied`, async () => (await total(ours, "orders")) > count);
    return total(ours, "orders");
  };
  const first = copy(old, ours, "--all-topics", "--throttle", "50KiB");
  await beyond(0);
  await kill(first.child);
  const atKill = await total(ours, "orders");
  const second = copy(old, ours, "--all-topics", "--follow", "--throttle", "100KiB");
  const leader = await ours.leaderOf("orders", 0);
  const atFailover = await beyond(atKill);
  await ours.kill(leader);
  check(`copy: the copier is killed at ${atKill} of ${all} records, a leader at ${atFailover}`, atFailover < all);
  await write(old, "orders", 2_000, { codec: "lz4" });
  await beyond(all + 1_999);
  ours.launch(leader);
  second.child.kill("SIGINT");
  check("copy: --follow brings new records, and ends at Ctrl-C", (await second.result).complete);
  const last = await copy(old, ours, "--all-topics", "--final").result;
  check("copy: --final finds nothing left", last.complete && last.records === 0, JSON.stringify(last));
  await until(60, "all replicas are in sync", () => ours.inSync(TOPICS));

  for (const topic of TOPICS) {
    const records = await read(old, topic);
    const [wanted, got] = [String(await bounds(old, topic)), String(await bounds(ours, topic))];
    const differs =
      difference(records, await read(ours, topic)) ??
      difference(records, await read(ours, topic, "read_uncommitted")) ??
      (wanted === got ? null : `the offsets ${wanted} became ${got}`);
    check(`copy: ${topic} has the same ${records.length} records, offsets, keys, headers and times`, !differs, differs);
  }
  for (const topic of ["orders", "paid"]) {
    const [wanted, got] = [await committed(old, "billing", topic), await committed(ours, "billing", topic)];
    check(`copy: the group has its offsets in ${topic}, ${wanted}`, wanted[0] > 0 && `${wanted}` === `${got}`, got);
  }
  const refusal = await copy(ours, old, "--topic", "orders").result.then(String, ({ stderr }) => stderr);
  check(
    "copy: Apache Kafka is refused as a target",
    refusal.includes("target: only a recent version of Kontiki can store"),
    refusal,
  );
});
