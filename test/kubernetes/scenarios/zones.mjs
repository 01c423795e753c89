/** The zone spread of the production values, in a new release and in one that predates it. */
import assert from "node:assert/strict";
import { ADMINISTRATOR, authority } from "../certificates.mjs";
import { CHART, k, secret } from "../cluster.mjs";
import { IMAGE, loadReleased, NEWEST_RELEASE } from "../images.mjs";
import { until } from "../processes.mjs";
import { NAMESPACE } from "../target.mjs";
import { identities, same, says, seconds, SMALL, timed } from "./common.mjs";

const NAMES = ["kontiki", "kontiki-nodes", "*.kontiki-nodes"].map((name) => `${name}.${NAMESPACE}.svc.cluster.local`);
const RELEASE_0_5_0 = "bf571eaa4";
const ZONE = "topology.kubernetes.io/zone";
const POD = "kontiki-broker-0";

/** @param zones one letter for each machine; "-" removes its label */
async function label(zones) {
  for (const [i, zone] of [...zones].entries())
    await k("label", "--overwrite", "node", `node${i + 1}`, zone === "-" ? `${ZONE}-` : `${ZONE}=${zone}`);
}

function useProductionValues(cluster, chart) {
  Object.assign(cluster, { chart, more: ["--values", `${chart}/values-production.yaml`] });
  Object.assign(cluster.values, SMALL, {
    "controller.resources.requests.memory": "256Mi",
    "broker.resources.requests.memory": "256Mi",
  });
}

async function inZones(cluster, zones, work) {
  const signer = authority();
  try {
    await secret("kontiki-tls", signer.sign("kontiki", NAMES));
    await secret("kontiki-admin", ADMINISTRATOR);
    await label(zones);
    const figures = await work();
    await cluster.remove();
    return figures;
  } finally {
    cluster.more = [];
    signer.remove();
    await label("abc");
  }
}

/** @returns the results of `kontiki check --production` other than "passed". The lab has this machine's Node.js. */
async function findings(cluster, ...skipped) {
  const { checks } = await until("no production check fails", 60_000, () =>
    cluster.json(POD, "check", "--production", "--skip", ["hosts", ...skipped].join()),
  );
  return checks.filter(({ result }) => !/passed|skipped/.test(result)).map(({ name, result }) => `${name} ${result}`);
}

async function unschedulable() {
  const { items } = JSON.parse(await k("get", "pods", "-o", "json"));
  return items.filter(({ status }) => status.conditions?.some(({ message }) => /topology spread/.test(message)));
}

export const ZONES = {
  "zones-required": {
    layout: "none",
    needs: "lab",
    what: "the production values wait for a third zone, and a restarted broker returns while a zone is empty",
    play: ({ cluster }) =>
      inZones(cluster, "aa-", async () => {
        useProductionValues(cluster, CHART);
        says(
          await cluster.apply("install", { "scheduling.antiAffinity": "soft" }),
          /does not give pods the zone label/,
        );
        const waiting = (count) =>
          until(`${count} pods wait for a zone`, 90_000, async () => {
            const placed = (await cluster.pods()).filter(({ node }) => node !== undefined);
            return placed.length === 6 - count && (await unschedulable()).length === count;
          });
        await waiting(4);
        const used = new Set((await cluster.pods()).flatMap(({ node }) => node ?? []));
        assert(!used.has("node3"), "a pod runs on a machine without a zone");
        await label("aab");
        await waiting(2);
        await label("---");
        await cluster.uninstall(); // as the notes advise
        await cluster.apply("install", { "scheduling.zoneSpread": true });
        await cluster.ready(6, 180_000);
        delete cluster.values["scheduling.zoneSpread"];
        await cluster.remove();

        await label("abc");
        const ms = await timed(() => cluster.install());
        for (const pool of ["controller", "broker"])
          assert.deepEqual((await cluster.pods(pool)).map(({ node }) => node).sort(), ["node1", "node2", "node3"]);
        // The lab's Kubernetes gives pods no zone label.
        assert.deepEqual(await findings(cluster), ["racks warning"]);
        says(await cluster.kontiki(POD, "status"), /no zone label/);
        says(await k("logs", POD), /no zone label/);

        const before = await identities(cluster, "");
        await cluster.upgrade({ "broker.replicas": 4 });
        same("nodes", before, (await identities(cluster, "")).replace(/\nkontiki-broker-3 .*/, ""));
        const brokers = await cluster.pods("broker");
        const lone = brokers.find(({ node }) => node !== brokers[3].node);
        await k("cordon", lone.node);
        try {
          await k("delete", "pod", lone.name);
          await k("delete", "pod", brokers[3].name, "--grace-period=5");
          await until("the broker returns to its volume", 60_000, async () => {
            const [pod] = await cluster.pods("broker-3");
            return pod.uid !== brokers[3].uid && pod.node === brokers[3].node;
          });
        } finally {
          await k("uncordon", lone.node);
        }
        return `4 pods wait with one zone and 2 with two; installed in three zones in ${seconds(ms)}`;
      }),
  },
  "zones-kept": {
    layout: "none",
    needs: "lab",
    what: "from the 0.5.0 chart with the production values and all volumes in one zone, by two upgrades",
    play: ({ cluster }) =>
      inZones(cluster, "aaa", async () => {
        useProductionValues(cluster, await loadReleased(RELEASE_0_5_0));
        cluster.values["image.tag"] = NEWEST_RELEASE;
        await cluster.install();
        await cluster.kontiki(POD, "topics", "create", "before");

        useProductionValues(cluster, CHART);
        const upgrade = async () => {
          const notes = await cluster.upgrade({ "image.tag": IMAGE.tag }, 400_000);
          says(notes, /WARNING: scheduling\.zoneSpread/);
          says(notes, /WARNING: configIfNew: auto\.create\.topics\.enable/);
        };
        const ms = await timed(upgrade);
        await cluster.ready(6);
        const before = await identities(cluster, "");
        await upgrade();
        same("nodes", before, await identities(cluster, ""));
        says(await cluster.kontiki(POD, "topics", "list"), /before/);
        const checked = await cluster.kontiki(POD, "check", "--production").catch((error) => error.message);
        says(checked, /topics are created automatically/);
        assert.deepEqual(await findings(cluster, "auto-create"), ["racks warning"]);

        await cluster.apply("upgrade", { "scheduling.zoneSpread": "required" });
        await until("each rollout stops at one pod", 120_000, async () => (await unschedulable()).length === 2);
        await cluster.apply("upgrade", { "scheduling.zoneSpread": true }, 400_000);
        await cluster.ready(6);
        return `upgraded in ${seconds(ms)}, with both warnings; the second upgrade restarted nothing`;
      }),
  },
};
