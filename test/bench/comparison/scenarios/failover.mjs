/** Node failures under a producer that sends one record per millisecond. A gap is the time between acknowledgements. */
import { sleep } from "../../lib/processes.mjs";
import { makeBatch, RawClient } from "../../lib/raw-client.mjs";
import { median } from "../../report/results.mjs";
import { timed } from "./lifecycle.mjs";

/** Injects a fault repeatedly. `fault` returns durations in milliseconds by metric. */
function repeat(context, name, { times, requestTimeoutsMs = [30_000] }, fault) {
  return context.measure(name, async () => {
    const cluster = await context.startCluster();
    const topic = await cluster.createTopic({ partitions: 1 });
    const producers = requestTimeoutsMs.map((ms) => cluster.java("Acks", { topic, "request-timeout-ms": ms }));
    for (const producer of producers) await producer.next();
    await sleep(context.pick(8000, 2000));
    /** Waits until a new record is acknowledged, and returns each producer's longest gap. */
    const gaps = () => Promise.all(producers.map(async (producer) => (await producer.ask("watch")).maxGapMs));
    const results = [];
    for (let i = 0; i < context.pick(times, 1); i++) {
      const { node: leader } = await cluster.ask(`leader ${topic}`);
      for (const producer of producers) await producer.ask("mark");
      results.push(await fault({ cluster, topic, leader, gaps, i, restart: (id) => restart(cluster, topic, id) }));
    }
    return Object.keys(results[0]).flatMap((metric) => {
      const samples = results.map((result) => result[metric]);
      if (samples.length === 1) return [[metric, "ms", samples[0]]];
      return [
        [`${metric}, median`, "ms", median(samples), samples],
        [`${metric}, longest`, "ms", Math.max(...samples)],
      ];
    });
  });
}

/** Retries a request with a raw client until it succeeds. */
async function retry(brokers, request) {
  const client = new RawClient(brokers);
  try {
    for (const deadlineMs = performance.now() + 90_000; ; await sleep(10)) {
      try {
        return await Promise.any(brokers.map((broker) => request(client, broker)));
      } catch (error) {
        if (performance.now() > deadlineMs) throw error.errors[0];
      }
    }
  } finally {
    client.close();
  }
}

async function restart(cluster, topic, id) {
  await cluster.launch([id]);
  // The node must accept connections first, because the ISR may still list it from before its failure.
  await retry([cluster.nodes.brokers[id - 1]], (client, broker) => client.link(broker));
  await sleep(500);
  await cluster.ask(`in-sync ${topic} 3 60000`);
  await sleep(1000);
}

export const failoverKill = (context) =>
  repeat(context, "kill -9 of the leader", { times: 10 }, async ({ cluster, leader, gaps, restart }) => {
    await cluster.nodes.kill(leader);
    const [gap] = await gaps();
    await restart(leader);
    return { gap };
  });

export const failoverStop = (context) =>
  repeat(context, "SIGTERM of the leader", { times: 5 }, async ({ cluster, leader, gaps, restart }) => {
    const shutdown = await timed(() => cluster.nodes.stop(leader));
    const [gap] = await gaps();
    await restart(leader);
    return { gap, shutdown };
  });

/** A frozen node's connections stay open, so producers wait for their request timeout even if there is a new leader. */
export function failoverFreeze(context) {
  const options = { times: 3, requestTimeoutsMs: [2000, 30_000] };
  return repeat(context, "SIGSTOP of the leader", options, async ({ cluster, topic, leader, gaps }) => {
    const { pid } = cluster.nodes.children.get(leader);
    const others = cluster.nodes.brokers.toSpliced(leader - 1, 1);
    const batch = new Map([[0, makeBatch(1, 100)]]);
    process.kill(pid, "SIGSTOP");
    const takeover = await timed(() => retry(others, (client, broker) => client.produce(broker, topic, batch)));
    const [short, long] = await gaps();
    process.kill(pid, "SIGCONT");
    await sleep(5000); // At first the resumed node responds with stale metadata.
    await cluster.ask(`in-sync ${topic} 3 60000`);
    return { "new leader": takeover, "gap with a 2 s timeout": short, "gap with a 30 s timeout": long };
  });
}

export const failoverRolling = (context) =>
  repeat(context, "rolling restart", { times: 1 }, async ({ cluster, gaps, restart }) => {
    const duration = await timed(async () => {
      for (const id of cluster.nodes.ids) {
        await cluster.nodes.stop(id);
        await restart(id);
      }
    });
    return { duration, "longest gap": (await gaps())[0] };
  });

export const failoverController = (context) =>
  repeat(context, "kill -9 of the controller", { times: 10 }, async ({ cluster, i, restart }) => {
    const { node } = await cluster.ask("controller");
    const ms = await timed(async () => {
      await cluster.nodes.kill(node);
      await cluster.ask(`create-soon after-${i} 1 2`);
    });
    await restart(node);
    return { "next created topic": ms };
  });
