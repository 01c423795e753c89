/** What differs on a cloud: load balancers, of which the lab has only the Services, and no default StorageClass. */
import assert from "node:assert/strict";
import { builtClone } from "../../harness/released/build.mjs";
import { CHART, k } from "../cluster.mjs";
import { NEWEST_RELEASE } from "../images.mjs";
import { until } from "../processes.mjs";
import { blocksOf, commandsAfter, Terminal } from "../terminal.mjs";
import { identities, LAYOUTS, same, UNEXPECTED_WARNING } from "./common.mjs";

const PRIVATE = "10.0.0.0/8 172.16.0.0/12 192.168.0.0/16";
const RANGES = "service.loadBalancerSourceRanges";
const UPGRADE = "helm upgrade kontiki deploy/chart -n kontiki --reuse-values";
const EXTERNAL = { "listeners.external.enabled": true, "listeners.external.hostTemplate": "b{id}.example.com" };

const items = async (kind) => JSON.parse(await k("get", kind, "-o", "json")).items;
const sources = async () =>
  (await items("services"))
    .filter(({ spec }) => spec.type === "LoadBalancer")
    .map(({ spec }) => spec.loadBalancerSourceRanges?.join(" ") ?? "all");

/** Helm's --wait would wait for the addresses of the load balancers. */
async function loadBalancers(cluster, terminal) {
  cluster.chart = `${builtClone(NEWEST_RELEASE)}/deploy/chart`;
  Object.assign(cluster.values, LAYOUTS.one.values, EXTERNAL);
  await terminal.run(`helm install kontiki ${cluster.chart} -n kontiki '${cluster.options().join("' '")}'`);
  cluster.chart = CHART;
  await cluster.ready(1);
  await assert.rejects(cluster.apply("upgrade", {}), /List your clients' networks/);
  assert.deepEqual(await sources(), [PRIVATE]);
  await cluster.apply("upgrade", { "service.type": "LoadBalancer", [RANGES]: "{0.0.0.0/0}" });
  assert.match(await terminal.run(blocksOf("Warnings")[0]), /from any address/);
  await cluster.apply("upgrade", { [RANGES]: "{203.0.113.0/24}" });
  await terminal.run(UPGRADE);
  assert.deepEqual(await sources(), ["203.0.113.0/24", "203.0.113.0/24"]);
  assert.equal(await terminal.run(blocksOf("Warnings")[0]), "");
  return "a load balancer of 0.6.0 stays private until the values list its sources";
}

/** Without lookups, the chart cannot keep the claim templates of a running StatefulSet. */
async function renderedUpgrade(cluster, terminal) {
  Object.assign(cluster.values, LAYOUTS.one.values, { "scaling.hooks": false });
  const apply = (chart) =>
    terminal.run(
      `helm template kontiki ${chart} -n kontiki --skip-tests '${cluster.options().join("' '")}' | kubectl apply -n kontiki -f -`,
    );
  await apply(`${builtClone(NEWEST_RELEASE)}/deploy/chart`);
  await cluster.ready(1);
  const pods = await identities(cluster, "");
  await assert.rejects(apply(CHART), /updates to statefulset spec/);
  await terminal.run(blocksOf("StatefulSets from chart 0.6")[0]);
  await apply(CHART);
  same("nodes", pods, await identities(cluster, ""));
  cluster.values["broker.replicas"] = 1;
  await apply(CHART);
  await cluster.ready(2);
  assert.deepEqual(
    (await items("pvc")).map(({ metadata }) => metadata.annotations["argocd.argoproj.io/sync-options"]),
    ["Prune=false,Delete=false", "Prune=false,Delete=false"],
  );
  await k(
    "delete",
    "statefulset,service,configmap,serviceaccount,networkpolicy,pdb",
    "-l",
    "app.kubernetes.io/instance=kontiki",
  );
  return "after the manual's step no pod restarts, and old and new claims are protected";
}

/** A class that does not exist leaves the claims Pending, as a missing default does. */
async function storageClass(cluster, terminal) {
  const className = "controller.storage.className";
  const { name } = (await items("storageclasses"))[0].metadata;
  const installPending = async () => {
    await cluster.apply("install", { ...LAYOUTS.one.values, [className]: "missing" });
    await until("the pod exists", 60_000, async () => (await cluster.pods()).length === 1);
  };
  const follow = (notes) => terminal.run(commandsAfter(notes, "recreate the StatefulSet"), 300_000);

  await installPending();
  await terminal.run(blocksOf("If the pods stay Pending")[0].replaceAll("CLASS", name), 300_000);
  await cluster.ready(1);
  await cluster.remove();

  await installPending();
  await follow(await cluster.apply("upgrade", { [className]: name }));
  await cluster.ready(1);

  const [pods, [claim]] = [await identities(cluster, ""), await items("pvc")];
  assert.doesNotMatch(await follow(await cluster.apply("upgrade", { [className]: "other" })), UNEXPECTED_WARNING);
  same("nodes", pods, await identities(cluster, ""));
  const [{ metadata }] = await items("pvc");
  assert.deepEqual([metadata.uid, metadata.deletionTimestamp], [claim.metadata.uid, undefined]);
  assert.equal(metadata.annotations["argocd.argoproj.io/sync-options"], "Prune=false,Delete=false");
  return "the manual and the warning both repair a Pending install; a bound claim is kept and protected";
}

const scenario = (what, play) => ({
  layout: "none",
  needs: "lab", // on a cloud, the load balancers would be open to the internet
  programs: ["timeout", "xargs"],
  what,
  async play({ cluster }) {
    const terminal = new Terminal(cluster.helm);
    const figures = await play(cluster, terminal).finally(() => terminal.close());
    await cluster.remove();
    return figures;
  },
});

export const CLOUD = {
  "load-balancers": scenario("the source ranges of load balancers, from the 0.6.0 chart onwards", loadBalancers),
  "gitops-released": scenario("helm template | kubectl apply, from the 0.6.0 chart to this one", renderedUpgrade),
  "storage-class": scenario("a first install without a usable storage class, and a changed class", storageClass),
};
