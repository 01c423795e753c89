/** The chart where platform teams put it: an umbrella chart under a quota, with a mesh, on a platform that chooses users; and without Helm, as GitOps applies it. */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { authority } from "../certificates.mjs";
import { apply, CHART, Client, k, RELEASE } from "../cluster.mjs";
import { IMAGE, imageName } from "../images.mjs";
import { until } from "../processes.mjs";
import { helm, kubectl, NAMESPACE, startLocally } from "../target.mjs";
import { clientText, identities, same, seconds, timed } from "./common.mjs";

const PLATFORM = "platform";
/** The machine of the API server, where `lab net` runs programs, and a port there. */
const CONTROL = "172.31.250.10";
const PORT = 8443;
const storage = { size: "2Gi" };

/** Has admission.mjs change all pods that are made in the namespace from now on. @returns how to end that */
async function changePods() {
  const signer = authority();
  const certificate = signer.sign(PLATFORM, [CONTROL]);
  signer.remove();
  const program = startLocally(["node", `${import.meta.dirname}/../admission.mjs`, imageName(), String(PORT)], {
    CERTIFICATE: JSON.stringify(certificate),
  });
  const webhook = {
    name: "platform.example.com",
    admissionReviewVersions: ["v1"],
    sideEffects: "None",
    failurePolicy: "Ignore", // what is left of a run that was cut off hinders nobody; the users of the pods show that it worked
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": NAMESPACE } },
    rules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] }],
    clientConfig: {
      url: `https://${CONTROL}:${PORT}/`,
      caBundle: Buffer.from(certificate["ca.crt"]).toString("base64"),
    },
  };
  const kind = "MutatingWebhookConfiguration";
  const version = "admissionregistration.k8s.io/v1";
  await program.says("listening");
  await apply({ apiVersion: version, kind, metadata: { name: PLATFORM }, webhooks: [webhook] });
  return async () => {
    await kubectl(["delete", "mutatingwebhookconfiguration", PLATFORM, "--ignore-not-found"]);
    program.end();
  };
}

/** An umbrella chart with these values for ours. */
function umbrella(folder, values) {
  mkdirSync(join(folder, "charts"), { recursive: true });
  cpSync(CHART, join(folder, "charts/kontiki"), { recursive: true });
  const dependencies = [{ name: "kontiki", version: "*", repository: "", condition: "kontiki.enabled" }];
  const chart = { apiVersion: "v2", name: "shop", version: "1.0.0", dependencies };
  writeFileSync(join(folder, "Chart.yaml"), JSON.stringify(chart));
  writeFileSync(join(folder, "values.yaml"), JSON.stringify(values));
}

const uids = async () =>
  JSON.parse(await k("get", "pods", "-l", "kontiki/member=true", "-o", "json")).items.flatMap((pod) =>
    pod.spec.containers.map((one) => one.securityContext.runAsUser),
  );

/** What `helm template | kubectl apply` does, and what it said. */
async function applyRendered(cluster, folder, values, ...more) {
  writeFileSync(join(folder, "values.json"), JSON.stringify(values));
  const options = ["--values", join(folder, "values.json"), "--skip-tests", ...more];
  writeFileSync(join(folder, "all.yaml"), await helm([cluster.helm, "template", RELEASE, CHART, ...options]));
  return k("apply", "-f", join(folder, "all.yaml"));
}

export const TEAMS = {
  platform: {
    layout: "none",
    needs: "lab",
    what: "an umbrella chart under a quota, on a platform that chooses users and adds a proxy to each pod",
    async play({ cluster }) {
      const folder = mkdtempSync(join(tmpdir(), "kontiki-umbrella-"));
      const values = {
        enabled: true,
        image: IMAGE,
        podLabels: { proxy: "yes" },
        controller: { storage, resources: { requests: { cpu: "50m", memory: "256Mi" }, limits: { memory: "512Mi" } } },
        scaling: { sidecarQuitUrl: "http://localhost:15020/quitquitquit" },
      };
      const global = { compatibility: { openshift: { adaptSecurityContext: "force" } } };
      const client = await Client.start(); // before the platform has its rules, which are not about it
      const leavePods = await changePods();
      try {
        const hard = { "requests.cpu": "2", "requests.memory": "2Gi", "limits.memory": "4Gi" };
        await apply({ apiVersion: "v1", kind: "ResourceQuota", metadata: { name: PLATFORM }, spec: { hard } });
        umbrella(folder, { global, kontiki: values });
        cluster.chart = folder;
        const installMs = await timed(() => cluster.install());
        await client.flows();
        await helm([cluster.helm, "test", RELEASE, "-n", NAMESPACE], { forMs: 180_000 }); // no logs: Helm asks for them of pods with one container only
        const users = new Set(await uids());
        if ([...users].join() !== "1000660000") throw new Error(`nodes run as ${[...users].join()}`);
        await client.mark();
        umbrella(folder, { global, kontiki: { ...values, config: { "log.retention.hours": 24 } } });
        const upgradeMs = await timed(() => cluster.upgrade({}));
        await client.flows();
        const result = await client.finish();
        umbrella(folder, { global, kontiki: { ...values, enabled: false } });
        await cluster.upgrade({});
        await until("nothing runs once it is off", 180_000, async () => (await cluster.pods()).length === 0);
        return `installed in ${seconds(installMs)}, rolled with hooks in ${seconds(upgradeMs)}; ${clientText(result)}`;
      } finally {
        await cluster.remove();
        await leavePods();
        await k("delete", "resourcequota", PLATFORM, "--ignore-not-found");
        cluster.chart = CHART;
        rmSync(folder, { recursive: true });
      }
    },
  },
  gitops: {
    layout: "none",
    what: "helm template | kubectl apply: twice, a larger disk, and brokers 6 to 3 that nobody has emptied",
    async play({ cluster }) {
      const folder = mkdtempSync(join(tmpdir(), "kontiki-gitops-"));
      const resources = { requests: { cpu: "50m" } };
      const values = (replicas, size = "2Gi") => ({
        image: IMAGE,
        controller: { combined: false, replicas: 1, storage, resources },
        broker: { replicas, storage: { size }, resources },
      });
      try {
        await applyRendered(cluster, folder, values(6));
        await cluster.ready(7);
        const client = await Client.start({ partitions: 12 });
        await client.flows();
        const before = await identities(cluster, "");
        const again = await applyRendered(cluster, folder, values(6));
        if (/created/.test(again)) throw new Error(`the same applied again makes something new:\n${again}`);

        await k("delete", "statefulset", `${RELEASE}-broker`, "--cascade=orphan");
        await applyRendered(cluster, folder, values(6, "3Gi"));
        await cluster.ready(7);
        same("pods of a set with larger disks", before, await identities(cluster, ""));

        await client.mark();
        const downMs = await timed(async () => {
          await applyRendered(cluster, folder, values(3, "3Gi"));
          await until("three brokers are left", 300_000, async () => (await cluster.pods("broker")).length === 3);
        });
        await client.flows();
        await until("every partition has its replicas on them", 300_000, async () =>
          (await cluster.json("kontiki-broker-0", "brokers")).every((one) => one.id < 103 || one.replicas === 0),
        );
        return `brokers gone after ${seconds(downMs)}; ${clientText(await client.finish())}`;
      } finally {
        await k("delete", "-f", join(folder, "all.yaml"), "--ignore-not-found").catch(() => undefined);
        await k("delete", "job", "-l", `app.kubernetes.io/instance=${RELEASE}`, "--ignore-not-found");
        await until("all pods are gone", 180_000, async () => (await cluster.pods()).length === 0);
        await k("delete", "pvc,pod", "--all", "--wait=true", "--timeout=120s");
        rmSync(folder, { recursive: true });
      }
    },
  },
};
