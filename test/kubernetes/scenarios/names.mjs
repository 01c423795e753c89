/** What becomes of a cluster where names cannot be asked for, or only sometimes. */
import { Client, k } from "../cluster.mjs";
import { sleep, until } from "../processes.mjs";
import { fault, kubectl, NAMESPACE } from "../target.mjs";
import { clientText, seconds } from "./common.mjs";

/** The client waits so long for an answer of the broker that is lost, before it asks who leads now; it may ask the lost one first. */
const ANSWER_MS = 1_000;
const GAP_MAX_MS = 8_000;
/** Kubernetes takes so long to see that a machine is lost; half of all questions go to the dead server until then. */
const WATCHED_MS = 70_000;

/** Machines that run a DNS server, two of them. */
async function dnsMachines() {
  const look = async () => {
    const { items } = JSON.parse(
      await kubectl(["-n", "kube-system", "get", "pods", "-l", "k8s-app=kube-dns", "-o", "json"]),
    );
    return items.filter((pod) => pod.metadata.deletionTimestamp === undefined);
  };
  return until("two machines run a DNS server each", 120_000, async () => {
    const pods = await look();
    const ready = pods.filter((pod) =>
      pod.status.conditions?.some(({ type, status }) => type === "Ready" && status === "True"),
    );
    const machines = [...new Set(ready.map((pod) => pod.spec.nodeName))];
    if (machines.length === 2) return machines;
    if (ready.length === 2) await kubectl(["-n", "kube-system", "delete", "pod", ready[0].metadata.name]); // both are on one: the next one goes elsewhere
    return null;
  });
}

/** Where a pod finds all brokers without a DNS server: what a client's own questions cost it is not the cluster's doing. */
export async function brokersByHostsFile(pods, machine) {
  const names = pods.map(({ name, ip }) => ({
    ip,
    hostnames: [`${name}.kontiki-nodes.${NAMESPACE}.svc.cluster.local`],
  }));
  const near = pods.find((pod) => pod.node === machine) ?? pods[0];
  return [...names, { ip: near.ip, hostnames: ["kontiki"] }];
}

export const NAMES = {
  "dns-machine": {
    layout: "three",
    needs: "faults",
    what: "power cut of a machine with a broker and one of two DNS servers",
    async play({ cluster }) {
      const pods = await cluster.ready(3);
      const withDns = await dnsMachines();
      const lost = withDns.find((machine) => pods.some((pod) => pod.node === machine));
      if (lost === undefined) throw new Error(`no broker runs beside a DNS server: ${withDns.join(", ")}`);
      const stays = pods.find((pod) => pod.node !== lost).node;
      const client = await Client.start({
        answerMs: ANSWER_MS,
        spec: { nodeName: stays, hostAliases: await brokersByHostsFile(pods, stays) },
      });
      await client.flows();
      await client.mark();
      await fault("off", lost);
      let gapMs = 0;
      try {
        await sleep(WATCHED_MS);
        const { longestGapMs, silentMs } = await client.status();
        gapMs = Math.max(longestGapMs, silentMs);
      } finally {
        await fault("boot", lost);
      }
      await until("the machine is back", 180_000, async () =>
        /True/.test(await k("get", "node", lost, "-o", 'jsonpath={.status.conditions[?(@.type=="Ready")].status}')),
      );
      // The rebooted pod usually has a new address, and leads its partitions again within seconds.
      await client.follow(await brokersByHostsFile(await cluster.ready(3), stays));
      await client.flows();
      const result = await client.finish();
      if (gapMs > GAP_MAX_MS) throw new Error(`${seconds(gapMs)} without an acknowledged record`);
      return `longest gap ${seconds(gapMs)} while ${lost} was lost; ${clientText(result)}`;
    },
  },
};
