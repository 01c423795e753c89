/** Upgrades that went wrong, and the next one that mends them; what an upgrade leaves alone; who is waited for, and for how long. */
import { CHART, Client, k } from "../cluster.mjs";
import { IMAGE, loadReleased, NEWEST_RELEASE } from "../images.mjs";
import { until } from "../processes.mjs";
import { fault, NAMESPACE } from "../target.mjs";
import { clientText, identities, LAYOUTS, refusal, same, says, seconds, SMALL, timed } from "./common.mjs";

const MISSING_IMAGE = { "image.tag": "none" };
const SET = "statefulset/kontiki-controller";

/** All pods are there, and none runs. */
const broken = (cluster, count) =>
  until(`${count} pods cannot start`, 120_000, async () => {
    const pods = await cluster.pods();
    return pods.length === count && pods.every((pod) => !pod.ready && pod.ip !== undefined);
  });

/** Its volume ties the pod to a machine that takes none: it stays away, as when the machine is lost. */
async function without(cluster, pod, work) {
  const [{ node }] = await cluster.pods(pod);
  await k("cordon", node);
  try {
    await k("delete", "pod", `kontiki-${pod}`, "--wait=true", "--timeout=150s");
    return await work();
  } finally {
    await k("uncordon", node);
  }
}

export const UPGRADES = {
  released: {
    layout: "none",
    needs: "images",
    what: "from a released build and its chart to these, by one upgrade",
    async play({ cluster }) {
      cluster.chart = await loadReleased();
      Object.assign(cluster.values, LAYOUTS.three.values, { "image.tag": NEWEST_RELEASE });
      await cluster.install();
      const client = await Client.start();
      await client.flows();
      await client.mark();
      cluster.chart = CHART;
      const ms = await timed(() => cluster.upgrade({ "image.tag": IMAGE.tag }));
      await client.flows();
      const result = await client.finish();
      await cluster.remove();
      return `${seconds(ms)}; ${clientText(result)}`;
    },
  },
  "wrong-image": {
    layout: "none",
    what: "a first install with an image that does not exist, three controllers and three brokers apart, and the next upgrade",
    async play({ cluster }) {
      Object.assign(cluster.values, LAYOUTS.apart.values, { "controller.replicas": 3 });
      await cluster.apply("install", MISSING_IMAGE);
      await broken(cluster, 6);
      const ms = await timed(() => cluster.upgrade({ "image.tag": IMAGE.tag }, 400_000));
      const tested = await cluster.test();
      says(tested, /ready|passed|ok/i);
      await cluster.remove();
      return `whole ${seconds(ms)} after helm upgrade`;
    },
  },
  "all-broken": {
    layout: "three",
    what: "a cluster with records, all of whose pods are broken, and the next upgrade",
    async play({ cluster }) {
      const client = await Client.start();
      await client.flows();
      await cluster.uninstall();
      await until("all pods are gone", 180_000, async () => (await cluster.pods()).length === 0);
      await cluster.apply("install", MISSING_IMAGE); // over the kept disks
      await broken(cluster, 3);
      const ms = await timed(() => cluster.upgrade({ "image.tag": IMAGE.tag }, 400_000));
      await client.flows();
      return `whole ${seconds(ms)} after helm upgrade; ${clientText(await client.finish())}`;
    },
  },
  unrelated: {
    layout: "three",
    needs: "faults",
    what: "while a machine is lost: a change that leaves the nodes alone, and one that does not",
    async play({ cluster }) {
      await cluster.upgrade({ "scaling.wait": "10s" });
      const before = await identities(cluster, "controller-1");
      const result = await without(cluster, "controller-0", async () => {
        const ms = await timed(() => cluster.apply("upgrade", { "metrics.dashboard": true }));
        if (ms > 30_000) throw new Error(`it took ${seconds(ms)}`);
        const told = await refusal(cluster.apply("upgrade", { logLevel: "debug" }));
        says(told, cluster.helm === "helm3" ? /kontiki-before-see-its-logs/ : /not healthy enough for this change/);
        return `done in ${seconds(ms)}; refused with ${cluster.helm === "helm3" ? "the Job to ask" : "the reason"}`;
      });
      await cluster.ready(3);
      for (const name of ["scaling.wait", "logLevel", "metrics.dashboard"]) delete cluster.values[name];
      same("nodes", before, await identities(cluster, "controller-1"));
      return result;
    },
  },
  "scaled-by-hand": {
    layout: "none",
    what: "kubectl has set the number of nodes, and Helm changes it: refused before anything moves, and the way out",
    async play({ cluster }) {
      Object.assign(cluster.values, SMALL, { "controller.replicas": 1 });
      await cluster.install();
      for (const replicas of [2, 1]) await k("scale", SET, `--replicas=${replicas}`);
      await cluster.ready(1);
      const told = await refusal(cluster.upgrade({ "controller.replicas": 3 }));
      const [, fix] = /kubectl -n \S+ (patch .*)'/.exec(told) ?? [];
      if (fix === undefined) throw new Error(`no way out in:\n${told}`);
      const [words, patch] = fix.split(" -p '");
      await k(...words.split(" "), "-p", patch);
      await cluster.upgrade({});
      await cluster.ready(3);

      // What the runbook for a lost quorum does: nobody else owns the number afterwards.
      await k("delete", SET, "--wait=true");
      await until("all pods are gone", 180_000, async () => (await cluster.pods()).length === 0);
      await cluster.upgrade({});
      await cluster.upgrade({ "controller.replicas": 1 });
      await cluster.ready(1);
      await cluster.remove();
      return "refused, mended by the line that the refusal gives; a set that was deleted is made anew, and scaled";
    },
  },
  hung: {
    layout: "three",
    needs: "faults",
    what: "a node hangs",
    async play({ cluster }) {
      const pod = "kontiki-controller-1";
      const client = await Client.start({ answerMs: 1_000 });
      await client.flows();
      await client.mark();
      await fault("freeze", NAMESPACE, pod);
      const ms = await timed(async () => {
        await until("it is started again", 300_000, async () => (await cluster.pods("controller-1"))[0].restarts > 0);
        await cluster.ready(3);
      });
      if (ms > 120_000) throw new Error(`it took ${seconds(ms)}`);
      return `replaced and ready after ${seconds(ms)}; ${clientText(await client.finish())}`;
    },
  },
};
