/**
 * What happens to a cluster in its life, each with a client that writes all the while and checks afterwards that nothing acknowledged is lost. A scenario returns what its
 * row of the table shows; it begins with the cluster that `layout` names, and leaves it whole.
 */
import { Client, k } from "../cluster.mjs";
import { ROOT, run, sleep, until } from "../processes.mjs";
import { fault, helm, NAMESPACE } from "../target.mjs";
import { clientText, identities, LAYOUTS, same, seconds, timed } from "./common.mjs";

const RECOVERY_S = Number(process.env.KONTIKI_TEST_RECOVERY_S ?? 600);

/** A planned roll: a new pod template, one pod after the other. */
async function roll(cluster, client) {
  await client.mark();
  const ms = await timed(() => cluster.roll("controller"));
  await client.flows();
  return ms;
}

/** The voters' ids as the cluster tells them. */
async function voters(cluster, pod = "kontiki-controller-0") {
  const { members } = await cluster.json(pod, "voters");
  return members
    .filter((one) => one.role !== "learner")
    .map((one) => one.id)
    .sort((a, b) => a - b);
}

const wiped = async (cluster, ordinal) => {
  const pod = `kontiki-controller-${ordinal}`;
  const client = await Client.start();
  await client.flows();
  const id = (await cluster.json("kontiki-controller-1", "status")).clusterId;
  await client.mark();
  const ms = await timed(async () => {
    const claim = (
      await k(
        "get",
        "pod",
        pod,
        "-o",
        "jsonpath={.spec.volumes[?(@.persistentVolumeClaim)].persistentVolumeClaim.claimName}",
      )
    ).trim();
    await k("delete", "pvc", claim, "--wait=false");
    await k("delete", "pod", pod, "--wait=true", "--timeout=150s");
    await cluster.ready(3);
    await until("the new disk votes", 120_000, async () => (await voters(cluster)).join() === "0,1,2");
  });
  const now = (await cluster.json(pod, "status")).clusterId;
  if (now !== id) throw new Error(`the cluster was ${id} and is ${now}`);
  return `votes again after ${seconds(ms)}, the cluster is the same; ${clientText(await client.finish())}`;
};

export const LIFECYCLE = {
  fresh: {
    layout: "none",
    what: "install three nodes, first acknowledged record",
    async play({ cluster }) {
      Object.assign(cluster.values, LAYOUTS.three.values);
      const fromMs = Date.now();
      const [installMs, client] = await Promise.all([timed(() => cluster.install()), Client.start()]);
      const { firstAckAt } = await client.flows();
      const tested = await cluster.test();
      if (!/ready|passed|ok/i.test(tested)) throw new Error(`helm test said:\n${tested}`);
      return `first record ${seconds(firstAckAt - fromMs)} after helm install, which took ${seconds(installMs)} with --wait; ${clientText(await client.finish())}`;
    },
  },
  roll: {
    layout: "three",
    what: "roll three nodes under load",
    async play({ cluster }) {
      const client = await Client.start();
      await client.flows();
      const ms = await roll(cluster, client);
      return `${seconds(ms)}; ${clientText(await client.finish())}`;
    },
  },
  "roll-dead-pod": {
    layout: "three",
    needs: "faults",
    what: "roll while pod 0 is dead for 40 s",
    async play({ cluster }) {
      const client = await Client.start();
      await client.flows();
      const [zero] = await cluster.pods("controller-0");
      await k("cordon", zero.node); // its volume ties it to that machine: it stays pending
      await k("delete", "pod", zero.name, "--wait=true", "--timeout=150s");
      await client.flows();
      await client.mark();
      const ms = await timed(async () => {
        const rolling = cluster.roll("controller");
        await sleep(40_000);
        const alive = (await cluster.pods()).filter((pod) => pod.ready).length;
        await k("uncordon", zero.node);
        await rolling;
        if (alive === 0) throw new Error("nobody was left");
      });
      await cluster.ready(3);
      return `${seconds(ms)}; ${clientText(await client.finish())}`;
    },
  },
  "kill-all": {
    layout: "three",
    needs: "faults",
    what: "kill -9 of all three nodes at once",
    async play({ cluster }) {
      const client = await Client.start();
      await client.flows();
      await client.mark();
      const fromMs = Date.now();
      await Promise.all((await cluster.pods()).map((pod) => fault("kill9", NAMESPACE, pod.name)));
      await sleep(1_000);
      await client.flows();
      const backMs = Date.now() - fromMs;
      await cluster.ready(3);
      return `records again after ${seconds(backMs)}; ${clientText(await client.finish())}`;
    },
  },
  "wiped-voter": { layout: "three", what: "the disk of voter 2 is lost", play: ({ cluster }) => wiped(cluster, 2) },
  "wiped-zero": { layout: "three", what: "the disk of node 0 is lost", play: ({ cluster }) => wiped(cluster, 0) },
  dns: {
    layout: "three",
    needs: "faults",
    what: "no DNS for 60 s",
    async play({ cluster }) {
      const client = await Client.start();
      await client.flows();
      await client.mark();
      await fault("dns", "off");
      try {
        await sleep(60_000);
      } finally {
        await fault("dns", "on");
      }
      await client.flows();
      const restarts = (await cluster.pods()).reduce((sum, pod) => sum + pod.restarts, 0);
      return `${restarts} restarts; ${clientText(await client.finish())}`;
    },
  },
  "full-disk": {
    layout: "three",
    needs: "faults",
    what: "the disk of one node is full for 20 s",
    async play({ cluster }) {
      const client = await Client.start();
      await client.flows();
      await client.mark();
      const claim = (
        await k(
          "get",
          "pod",
          "kontiki-controller-1",
          "-o",
          "jsonpath={.spec.volumes[?(@.persistentVolumeClaim)].persistentVolumeClaim.claimName}",
        )
      ).trim();
      const before = await identities(cluster);
      await fault("fill", NAMESPACE, claim);
      await sleep(20_000);
      await client.flows();
      await fault("unfill", NAMESPACE, claim);
      const status = () => k("exec", "kontiki-controller-0", "--", "kontiki", "status"); // fails unless healthy
      const ms = await timed(() => until("the cluster is healthy", 120_000, status));
      same("pods", before, await identities(cluster));
      return `no restart; whole again ${seconds(ms)} after there was room; ${clientText(await client.finish())}`;
    },
  },
  recovery: {
    layout: "three",
    needs: "faults",
    what: "a node recovers for ten minutes, with all probes on",
    async play({ cluster }) {
      const pod = "kontiki-controller-2";
      const client = await Client.start();
      await client.flows();
      await k(
        "exec",
        pod,
        "--",
        "/usr/bin/node",
        "-e",
        `require("fs").writeFileSync("/data/slow-recovery", "${RECOVERY_S}")`,
      );
      await client.mark();
      await fault("kill9", NAMESPACE, pod);
      const ms = await timed(async () => {
        await sleep(RECOVERY_S * 1_000 - 10_000);
        if ((await cluster.pods("controller-2"))[0].ready) throw new Error("it was ready before its logs were read");
        await cluster.ready(3);
      });
      const { restarts } = (await cluster.pods("controller-2"))[0];
      await k("exec", pod, "--", "/usr/bin/node", "-e", 'require("fs").unlinkSync("/data/slow-recovery")');
      if (restarts !== 1) throw new Error(`it was started ${restarts} times again, and killed once`);
      return `ready after ${seconds(ms)}, no restart by a probe; ${clientText(await client.finish())}`;
    },
  },
  memory: {
    layout: "small",
    what: "three nodes of 256 MiB under steady load, then more than they can take",
    async play({ cluster }) {
      const steady = await Client.start({ rate: 1_000, bytes: 50_000, partitions: 12 });
      await steady.flows();
      await steady.mark();
      const peaks = new Map();
      const watch = async (forMs) => {
        for (const endMs = Date.now() + forMs; Date.now() < endMs; await sleep(5_000)) {
          for (const pod of await cluster.pods()) {
            const used = Number(
              (
                await k(
                  "exec",
                  pod.name,
                  "--",
                  "/usr/bin/node",
                  "-p",
                  'const fs=require("fs"),f=["/sys/fs/cgroup/memory.current","/sys/fs/cgroup/memory/memory.usage_in_bytes"].find(fs.existsSync);Number(fs.readFileSync(f))-Number(/^(?:total_)?inactive_file (\\d+)/m.exec(fs.readFileSync(f.replace(/[^/]*$/,"memory.stat"),"utf8"))[1])',
                )
              ).trim(),
            );
            peaks.set(pod.name, Math.max(peaks.get(pod.name) ?? 0, used));
          }
        }
        return `${Math.round(Math.max(...peaks.values()) / 2 ** 20)} MiB`;
      };
      const calm = await watch(60_000);
      const crowd = await Promise.all(
        [1, 2, 3].map(() => Client.start({ rate: 100_000, bytes: 200_000, partitions: 12 })),
      );
      const busy = await watch(60_000);
      const results = await Promise.all([steady, ...crowd].map((client) => client.finish()));
      const restarts = (await cluster.pods()).reduce((sum, pod) => sum + pod.restarts, 0);
      if (restarts > 0) throw new Error(`${restarts} restarts`);
      return `at most ${calm} in use, ${busy} when flooded, no restart; ${clientText(results[0])}`;
    },
  },
  reinstall: {
    layout: "three",
    what: "uninstall, and install over the kept disks",
    async play({ cluster }) {
      const client = await Client.start();
      await client.flows();
      await client.mark();
      const downMs = await timed(() => cluster.uninstall());
      await until("all pods are gone", 180_000, async () => (await cluster.pods()).length === 0);
      const upMs = await timed(() => cluster.install());
      await client.flows();
      return `down in ${seconds(downMs)}, up in ${seconds(upMs)}; ${clientText(await client.finish())}`;
    },
  },
  mistakes: {
    layout: "three",
    what: "a setting that does not exist, an image that does not exist, and the way out",
    async play({ cluster }) {
      const client = await Client.start();
      await client.flows();
      const before = await identities(cluster, "");
      const typo = "config.log\\.retention\\.hour";
      const refusedMs = await timed(() =>
        cluster.upgrade({ [typo]: 24 }).then(
          () => Promise.reject(new Error("it was taken")),
          () => undefined,
        ),
      );
      delete cluster.values[typo];
      same("pods", before, await identities(cluster, ""));
      await cluster.upgradeBlindly({ "image.tag": "none" });
      await until("the last pod is broken", 180_000, async () =>
        (await cluster.pods()).some((pod) => !pod.ready && pod.name.endsWith("-2")),
      );
      const mendedMs = await timed(() => cluster.upgrade({}));
      return `refused after ${seconds(refusedMs)} with no pod touched; mended by the next upgrade in ${seconds(mendedMs)}; ${clientText(await client.finish())}`;
    },
  },
  ipv6: {
    layout: "none",
    needs: "lab",
    what: "three nodes on machines without IPv4 (namespaces beside Kubernetes, which has IPv4 here)",
    async play() {
      const ms = await timed(() =>
        run(
          "npx",
          [
            "vitest",
            "run",
            "--config",
            `${ROOT}/test/vitest.config.mts`,
            "--root",
            ROOT,
            `${ROOT}/test/kubernetes/ipv6.e2e.test.ts`,
          ],
          { forMs: 400_000 },
        ),
      );
      return `founded, written, read and checked, by addresses and by names, in ${seconds(ms)} for all`;
    },
  },
  uninstall: {
    layout: "three",
    what: "uninstall: nobody waits for the others, and the disks stay",
    async play({ cluster }) {
      const ms = await timed(async () => {
        await cluster.uninstall();
        await until("all pods are gone", 180_000, async () => (await cluster.pods()).length === 0, 200);
      });
      const disks = JSON.parse(await k("get", "pvc", "-o", "json")).items.length;
      if (disks !== 3) throw new Error(`${disks} disks are left of 3`);
      await cluster.remove();
      cluster.layout = "none";
      return seconds(ms);
    },
  },
  voters: {
    layout: "apart",
    what: "voters 1, 3, 5, 3, 1 by one value",
    async play({ cluster }) {
      const client = await Client.start();
      await client.flows();
      await client.mark();
      const times = [];
      for (const count of [3, 5, 3, 1]) {
        const before = await identities(cluster, "broker");
        const zero = await identities(cluster, "controller-0");
        times.push(`${count} ${seconds(await timed(() => cluster.upgrade({ "controller.replicas": count })))}`);
        same("brokers", before, await identities(cluster, "broker"));
        same("controllers that stay", zero, await identities(cluster, "controller-0"));
        const found = await voters(cluster, "kontiki-broker-0");
        if (found.join() !== Array.from({ length: count }, (_, i) => i).join())
          throw new Error(`voters are ${found.join()}, and ${count} were wanted`);
      }
      return `${times.join(", ")}; no other pod restarted; ${clientText(await client.finish())}`;
    },
  },
  brokers: {
    layout: "apart",
    what: "brokers 3, 6, 3 by one value",
    async play({ cluster }) {
      const client = await Client.start({ partitions: 12 });
      await client.flows();
      await client.mark();
      const before = await identities(cluster, "");
      const upMs = await timed(() => cluster.upgrade({ "broker.replicas": 6, "scaling.rebalanceOnScaleUp": true }));
      const held = await cluster.json("kontiki-broker-0", "brokers");
      const downMs = await timed(() => cluster.upgrade({ "broker.replicas": 3 }));
      same("pods that stay", before, await identities(cluster, ""));
      return `up in ${seconds(upMs)}, drained and down in ${seconds(downMs)} (replicas on six: ${held.map((one) => one.replicas).join(" ")}); ${clientText(await client.finish())}`;
    },
  },
  rollback: {
    layout: "apart",
    what: "brokers to 6, then helm rollback to 3",
    async play({ cluster }) {
      const client = await Client.start({ partitions: 12 });
      await client.flows();
      const revision = Number((await helm([cluster.helm, "list", "-o", "json"]).then(JSON.parse))[0].revision);
      await cluster.upgrade({ "broker.replicas": 6, "scaling.rebalanceOnScaleUp": true });
      await client.mark();
      const ms = await timed(() => cluster.rollback(revision));
      cluster.values["broker.replicas"] = 3;
      const left = (await cluster.pods("broker")).length;
      if (left !== 3) throw new Error(`${left} brokers are left`);
      return `${seconds(ms)}; ${clientText(await client.finish())}`;
    },
  },
};
