/** What one record of 1 KiB costs all nodes together, at 100 records/s with a consumer, in counts: unlike times, they do not change with the machine's speed. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { DefaultClient } from "../lib/default-client.mjs";
import { Nodes, sleep } from "../lib/processes.mjs";
import { RawClient } from "../lib/raw-client.mjs";

const PER_SECOND = 100;
const RECORDS = 400;
/** A function that runs for fewer of the records belongs to something else. */
const SHARE_MIN = 0.25;

/** @returns the figures, and each function with its calls for one record */
export async function recordCost(count, dist) {
  const nodes = await Nodes.make(count, dist);
  nodes.nodeOptions = ["--require", join(import.meta.dirname, "counted.cjs")];
  nodes.environment = { KONTIKI_COUNTS: nodes.data };
  const raw = new RawClient(nodes.brokers);
  let client = null;
  try {
    await Promise.all(nodes.ids.map((id) => nodes.launch(id)));
    client = await DefaultClient.on(raw, "counted", 12, count);
    await client.startConsumer();
    const counted = async () => {
      await nextStep(nodes);
      await client.paced(PER_SECOND, (RECORDS / PER_SECOND) * 1_000);
      return nextStep(nodes);
    };
    await client.paced(1_000, 10_000); // until V8 has optimized the path
    const bytes = (await counted()).reduce((sum, one) => sum + one);
    await nextStep(nodes);
    const functions = byFunction((await counted()).flat());
    const onPath = functions.filter(({ calls }) => calls >= SHARE_MIN);
    const figures = {
      calls: functions.reduce((sum, { calls }) => sum + calls, 0),
      functions: onPath.length,
      files: new Set(onPath.map(({ file }) => file)).size,
      "allocated KB": bytes / RECORDS / 1_000,
    };
    return { figures, functions: onPath };
  } finally {
    client?.close();
    raw.close();
    await nodes.end();
  }
}

/** @returns what counted.cjs notes on each node */
function nextStep({ children, data }) {
  return Promise.all(
    [...children.values()].map(async (child) => {
      const path = join(data, `${child.pid}.json`);
      rmSync(path, { force: true });
      child.kill("SIGUSR2");
      for (let tries = 0; !existsSync(path) && tries < 3_000; tries++) await sleep(10);
      return JSON.parse(readFileSync(path, "utf8"));
    }),
  );
}

function byFunction(counts) {
  const found = new Map();
  for (const { file, name, count } of counts) {
    const key = `${file} ${name}`;
    found.set(key, { file, name, calls: (found.get(key)?.calls ?? 0) + count / RECORDS });
  }
  return [...found.values()].sort((a, b) => b.calls - a.calls);
}
