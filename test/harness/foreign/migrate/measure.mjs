/**
 * `kontiki copy` beside MirrorMaker 2: the same topic from one node of Apache Kafka, each to a new node of ours. Linux.
 *
 *   test/harness/foreign/migrate.sh measure [MiB of records before compression, 512]
 */
import { readFileSync } from "node:fs";
import { loadavg } from "node:os";
import { table } from "../../../../dist/platform/base/terminal-table.js";
import { pause, until } from "../nodes.mjs";
import { bounds, copy, create, exactlyOnce, kcat, kill, mirror, MIRROR_SETTINGS, run, say, startNodes, total } from "./kit.mjs"; // prettier-ignore

const MIB = Number(process.argv[2] ?? 512);
const RECORD_BYTES = 256;
const CHUNK = (32 * 2 ** 20) / RECORD_BYTES;
/** As connect-mirror-maker.sh starts it. */
const JVM = ["-Xms256M", "-Xmx2G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"];

function cpuSeconds(pid) {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ");
  return (Number(fields[11]) + Number(fields[12])) / 100;
}
const peakMiB = (pid) => Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))[1]) / 1024;

function line(i) {
  const order = { id: i, customer: Math.random().toString(36), total: Math.random(), at: Date.now(), note: "" };
  return `k${i}:${JSON.stringify(order).padEnd(RECORD_BYTES, "please leave it at the door; ")}\n`;
}

await run("measure", async () => {
  const old = await startNodes(1, { kafka: true });
  await create(old, "orders", 6);
  const chunk = Array.from({ length: CHUNK }, (_, i) => line(i)).join("");
  for (let i = 0; i < MIB / 32; i++)
    await kcat(old, ["-P", "-t", "orders", "-K:", "-z", "lz4", "-X", "enable.idempotence=true"], chunk);
  const records = await total(old, "orders");
  const flow = { ...MIRROR_SETTINGS, "old->new.enabled": true, "old->new.topics": "orders", "tasks.max": 2 };
  const tuned = { "new.producer.compression.type": "lz4", "new.producer.batch.size": 262_144 };
  const contenders = {
    "kontiki copy": (ours) => copy(old, ours, "--topic", "orders", "--follow").child,
    "MirrorMaker 2, lz4": (ours) => mirror({ old, new: ours }, { ...flow, ...tuned, "offset.lag.max": 100 }, JVM),
    "the same, exactly once": (ours) => mirror({ old, new: ours }, { ...flow, ...tuned, ...exactlyOnce("old", "new") }, JVM), // prettier-ignore
  };
  const rows = [];
  for (const [name, start] of Object.entries(contenders)) {
    const ours = await startNodes(1, { kafka: false });
    const admin = ours.client({ retries: 0 }).admin();
    await admin.connect();
    const arrived = async () => {
      await pause(50);
      if (!(await admin.listTopics()).includes("orders")) return 0;
      return (await admin.fetchTopicOffsets("orders")).reduce((sum, { high }) => sum + Number(high), 0);
    };
    const [beganMs, nodeBefore] = [Date.now(), cpuSeconds(ours.pidOf(1))];
    const child = await start(ours);
    await until(300, `${name} begins`, async () => (await arrived()) > 0);
    const firstMs = Date.now();
    await until(1_800, `${name} ends`, async () => (await arrived()) >= records); // markers count too: a few records early
    const seconds = [firstMs - beganMs, Date.now() - beganMs].map((ms) => ms / 1000);
    const cpu = [cpuSeconds(child.pid), cpuSeconds(ours.pidOf(1)) - nodeBefore];
    const figures = [...seconds, ...cpu].map((n) => ({ figure: n.toFixed(1) }));
    const isSame = String(await bounds(ours, "orders")) === String(await bounds(old, "orders"));
    rows.push([name, ...figures, Math.round(peakMiB(child.pid)), isSame ? "same" : "other", Math.round(loadavg()[0])]);
    say(`${name}: ${figures[1].figure} s, ${figures[2].figure} s of CPU`);
    await kill(child);
    await admin.disconnect();
    await ours.close();
  }
  console.log(`${records} records of ${RECORD_BYTES} bytes, lz4, 6 partitions`);
  console.log(table(["", "FIRST RECORD s", "ALL s", "CPU s", "TARGET CPU s", "MEMORY MiB", "OFFSETS", "LOAD"], rows));
});
