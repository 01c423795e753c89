/**
 * Latency, throughput and CPU of builds that take turns every 300 ms under one client, so that a machine whose speed changes within seconds treats all alike.
 *
 *   npm run bench -- in-turn --against main [--turns 20] [--only '500|100 partitions']
 */
import { parseArgs } from "../arguments.mjs";
import { buildsOf } from "../lib/builds.mjs";
import { DefaultClient } from "../lib/default-client.mjs";
import { Nodes } from "../lib/processes.mjs";
import { RawClient } from "../lib/raw-client.mjs";
import { Recorder } from "../report/recorder.mjs";

const { values: options } = parseArgs({
  options: {
    against: { type: "string" },
    only: { type: "string", default: "" },
    turns: { type: "string", default: "20" },
  },
});
const TURN_MS = 300;
const NODES = 3;
/** They do not count. */
const WARM_TURNS = 5;

const sum = (values) => values.reduce((total, one) => total + one, 0);

const paced = (perSecond) => ({
  partitions: 12,
  consumes: true,
  warmUp: async (client) => {
    for (let i = 0; i < 30; i++) await client.paced(2_000, 250); // until V8 has compiled the path
  },
  turn: (client) => client.paced(perSecond, TURN_MS),
  figures(results, { cpuSeconds, seconds }) {
    const times = results.flat().sort((a, b) => a - b);
    const at = (share) => times[Math.floor(times.length * share)];
    return { "end to end p50 ms": at(0.5), "p99 ms": at(0.99), "CPU % of a core": (100 * cpuSeconds) / seconds };
  },
});

const fullSpeed = (partitions) => ({
  partitions,
  consumes: false,
  warmUp: (client) => client.fullSpeed(4_000),
  turn: (client) => client.fullSpeed(TURN_MS),
  figures: (results, { cpuSeconds, seconds }) => ({
    "MB/s": sum(results) / 1e6 / seconds,
    "CPU s/GiB": (cpuSeconds / sum(results)) * 2 ** 30,
  }),
});

const CASES = {
  "500 records/s": paced(500),
  "full speed, 12 partitions": fullSpeed(12),
  "full speed, 100 partitions": fullSpeed(100),
};

async function play(clusters, name, { partitions, consumes, warmUp, turn, figures }) {
  const sides = [];
  for (const cluster of clusters) {
    const client = await DefaultClient.on(cluster.raw, name.replaceAll(/\W+/g, "-"), partitions, NODES);
    if (consumes) await client.startConsumer();
    await warmUp(client);
    sides.push({ ...cluster, client, results: [], cpuSeconds: 0, seconds: 0 });
  }
  const turns = Number(options.turns);
  for (let round = -WARM_TURNS; round < turns; round++)
    for (let i = 0; i < sides.length; i++) {
      const side = sides[(round + WARM_TURNS + i) % sides.length]; // none always follows the same one
      const [cpuBefore, began] = [side.nodes.cpuSeconds(), performance.now()];
      const result = await turn(side.client);
      if (round < 0) continue;
      side.results.push(result);
      side.seconds += (performance.now() - began) / 1_000;
      side.cpuSeconds += side.nodes.cpuSeconds() - cpuBefore;
    }
  for (const side of sides) {
    side.client.close();
    recorder.addAll({ case: name, system: side.system }, figures(side.results, side));
  }
}

const builds = buildsOf(options.against);
const recorder = new Recorder("in-turn", { turns: Number(options.turns) });
const clusters = [];
try {
  for (const [system, dist] of builds) {
    const nodes = await Nodes.make(NODES, dist);
    clusters.push({ nodes, raw: new RawClient(nodes.brokers), system });
    await Promise.all(nodes.ids.map((id) => nodes.launch(id)));
  }
  for (const [name, one] of Object.entries(CASES))
    if (new RegExp(options.only).test(name)) await play(clusters, name, one);
} finally {
  for (const { nodes, raw } of clusters) {
    raw.close();
    await nodes.end();
  }
}
console.log(recorder.finish());
