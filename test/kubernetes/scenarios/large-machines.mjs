/** The preset for several brokers per machine, on top of the production values. */
import assert from "node:assert/strict";
import { ADMINISTRATOR, authority } from "../certificates.mjs";
import { CHART, Client, k, secret } from "../cluster.mjs";
import { until } from "../processes.mjs";
import { fault, NAMESPACE } from "../target.mjs";
import { clientText, refusal, says, SMALL } from "./common.mjs";
import { brokersByHostsFile } from "./names.mjs";

const NAMES = ["kontiki", "kontiki-nodes", "*.kontiki-nodes"].map((name) => `${name}.${NAMESPACE}.svc.cluster.local`);
const PODS = 9;
const BROKERS = "kontiki/broker=true";
const idOf = ({ name }) => 100 + Number(name.split("-").at(-1));
const brokersOn = async (cluster, machine) => (await cluster.pods("broker")).filter(({ node }) => node === machine);

/** Runs commands against a broker of node1, the machine that stays up. */
async function commandsOn(cluster) {
  const [{ name }] = await brokersOn(cluster, "node1");
  const bootstrap = `${name}.kontiki-nodes.${NAMESPACE}.svc.cluster.local:9092`;
  return (line) => cluster.json(name, ...line.split(" "), "--bootstrap", bootstrap);
}

async function install(cluster) {
  cluster.more = ["production", "large-machines"].flatMap((name) => ["--values", `${CHART}/values-${name}.yaml`]);
  Object.assign(cluster.values, SMALL, {
    "controller.resources.requests.memory": "256Mi",
    "broker.resources.requests.memory": "256Mi",
    "broker.replicas": 6,
    "scheduling.brokersPerMachine": 2,
  });
  await cluster.install();
  const machines = async (pool) => (await cluster.pods(pool)).map(({ node }) => node).sort();
  assert.deepEqual(await machines("controller"), ["node1", "node2", "node3"]);
  assert.deepEqual(await machines("broker"), ["node1", "node1", "node2", "node2", "node3", "node3"]);
}

async function repair(cluster, kontiki, topic) {
  const twoMachines = [...(await brokersOn(cluster, "node3")), ...(await brokersOn(cluster, "node2"))];
  await kontiki(`topics move ${topic} --to ${twoMachines.map(idOf).join(",")}`);
  const shared = async () => (await kontiki("status")).sharedRacks.length;
  await until("status reports all six partitions", 30_000, async () => (await shared()) === 6);
  await kontiki("brokers balance");
  await until("status reports no shared rack", 30_000, async () => (await shared()) === 0);
}

/** Follows docs/operate/kubernetes-scaling.md. Only the chart's pods are drained, so that the lab keeps its DNS servers. */
async function drain(cluster, client) {
  const evict = (machine, ...more) => k("drain", machine, "--delete-emptydir-data", ...more);
  await k("cordon", "node2");
  try {
    await k("delete", "pods", "-l", BROKERS, "--field-selector", "spec.nodeName=node2");
    await evict("node2", "--pod-selector=app.kubernetes.io/name=kontiki", "--timeout=120s");
    says(await refusal(evict("node3", `--pod-selector=${BROKERS}`, "--timeout=3s")), /disruption budget/);
    await client.flows();
  } finally {
    await k("uncordon", "node2", "node3");
  }
  await cluster.ready(PODS);
}

async function losePower(kontiki, client) {
  await fault("off", "node3");
  try {
    const down = async () => (await kontiki("brokers list")).filter(({ state }) => state === "down");
    await until("both brokers of node3 are fenced", 90_000, async () => (await down()).length === 2);
    await client.flows();
    await until("the quorum creates a topic", 90_000, () => kontiki("topics create during-outage --partitions 6"));
    return await client.finish();
  } finally {
    await fault("boot", "node3");
  }
}

export const LARGE_MACHINES = {
  "large-machines": {
    layout: "none",
    needs: "faults",
    what: "two brokers per machine: shared racks are repaired, one machine is drained, another loses power",
    async play({ cluster }) {
      const signer = authority();
      try {
        await secret("kontiki-tls", signer.sign("kontiki", NAMES));
        await secret("kontiki-admin", ADMINISTRATOR);
        await secret("writer", { ...ADMINISTRATOR, "ca.crt": signer.certificate });
        await install(cluster);
        const kontiki = await commandsOn(cluster);
        const healthy = () => until("the cluster is healthy", 180_000, () => kontiki("status"));
        const write = async (spec) => {
          const login = { secret: "writer", port: 9092 };
          const client = await Client.start({ login, rate: 20, spec: { nodeName: "node1", ...spec } });
          await client.flows();
          await client.mark();
          return client;
        };
        const first = await write({});
        await repair(cluster, kontiki, first.name);
        await drain(cluster, first);
        const planned = await first.finish();
        await healthy();
        const second = await write({ hostAliases: await brokersByHostsFile(await cluster.pods("broker"), "node1") });
        const outage = await losePower(kontiki, second);
        assert.deepEqual((await healthy()).sharedRacks, []);
        await cluster.remove();
        return `repair and drain: ${clientText(planned)}; power loss: ${clientText(outage)}`;
      } finally {
        cluster.more = [];
        signer.remove();
      }
    },
  },
};
