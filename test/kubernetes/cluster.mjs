/** One release of the chart, a client beside it, and what a person would do with kubectl and helm. */
import { readFileSync } from "node:fs";
import { IMAGE, imageName } from "./images.mjs";
import { ROOT, until } from "./processes.mjs";
import { helm, kubectl, NAMESPACE } from "./target.mjs";

export const RELEASE = "kontiki";
export const CHART = `${ROOT}/deploy/chart`;
export const POD_SECURITY = {
  pod: { runAsNonRoot: true, runAsUser: 10_001, seccompProfile: { type: "RuntimeDefault" } },
  container: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ["ALL"] } },
};

export const k = (...args) => kubectl(args, { forMs: 700_000 });

export class Cluster {
  /** @param helm "helm3" or "helm4"; `values` as given on the command line */
  constructor(helm, values) {
    this.helm = helm;
    this.chart = CHART;
    this.values = {
      "image.repository": IMAGE.repository,
      "image.tag": IMAGE.tag,
      "image.pullPolicy": IMAGE.pullPolicy,
      ...values,
    };
    /** Other options that give values, such as --set-file. */
    this.more = [];
  }

  options() {
    return [...Object.entries(this.values).flatMap(([name, value]) => ["--set", `${name}=${value}`]), ...this.more];
  }

  async #helm(verb, rest, forMs) {
    const sets = verb === "install" || verb === "upgrade" ? this.options() : [];
    return helm([this.helm, verb, RELEASE, ...sets, ...rest, "--timeout", `${Math.round(forMs / 1_000)}s`], {
      forMs: forMs + 10_000,
    });
  }

  install(forMs = 300_000) {
    return this.#helm("install", [this.chart, "--wait"], forMs);
  }

  upgrade(values, forMs = 900_000) {
    Object.assign(this.values, values);
    return this.#helm("upgrade", [this.chart, "--wait"], forMs);
  }

  /** With the hooks, and without waiting for the pods. @param verb "install" or "upgrade" */
  apply(verb, values, forMs = 120_000) {
    Object.assign(this.values, values);
    return this.#helm(verb, [CHART], forMs);
  }

  /** As somebody does who is in a hurry: nobody is asked, and nothing is waited for. */
  upgradeBlindly(values) {
    return this.#helm(
      "upgrade",
      [CHART, "--no-hooks", ...Object.entries(values).flatMap(([name, value]) => ["--set", `${name}=${value}`])],
      60_000,
    );
  }

  rollback(revision, forMs = 900_000) {
    return this.#helm("rollback", [String(revision), "--wait"], forMs);
  }

  test() {
    return helm([this.helm, "test", RELEASE, "--logs"], { forMs: 180_000 });
  }

  uninstall() {
    return this.#helm("uninstall", ["--wait"], 300_000);
  }

  /** With its claims. */
  async remove() {
    await this.uninstall().catch(() => undefined);
    await k("delete", "job,pvc,pod", "--all", "--wait=true", "--timeout=120s");
  }

  async pods(pool = "") {
    const { items } = JSON.parse(await k("get", "pods", "-o", "json"));
    return items
      .filter(
        (pod) =>
          pod.metadata.name.startsWith(`${RELEASE}-${pool}`) &&
          pod.metadata.ownerReferences?.[0]?.kind === "StatefulSet",
      )
      .map((pod) => ({
        name: pod.metadata.name,
        uid: pod.metadata.uid,
        node: pod.spec.nodeName,
        ip: pod.status.podIP,
        ready: pod.status.conditions?.some(({ type, status }) => type === "Ready" && status === "True") === true,
        restarts: pod.status.containerStatuses?.[0]?.restartCount ?? 0,
        startedAt: pod.status.startTime,
      }));
  }

  ready(count, forMs = 300_000) {
    return until(`${count} pods are ready`, forMs, async () => {
      const pods = await this.pods();
      return pods.length === count && pods.every((pod) => pod.ready) ? pods : null;
    });
  }

  roll(set, forMs = 700_000) {
    return k("rollout", "restart", `statefulset/${RELEASE}-${set}`).then(() =>
      k("rollout", "status", `statefulset/${RELEASE}-${set}`, `--timeout=${forMs / 1_000}s`),
    );
  }

  /** A kontiki command in a pod, as its user would. */
  async kontiki(pod, ...args) {
    return k("exec", pod, "--", "/app/kontiki", ...args);
  }

  async json(pod, ...args) {
    return JSON.parse(await this.kontiki(pod, ...args, "--json"));
  }
}

/** A Secret of this content, new or in the place of the one that is there. */
export async function secret(name, data) {
  // With stringData, the keys of an earlier scenario's Secret would remain.
  const encoded = Object.entries(data).map(([key, value]) => [key, Buffer.from(value).toString("base64")]);
  await apply({ apiVersion: "v1", kind: "Secret", metadata: { name }, data: Object.fromEntries(encoded) });
}

export const apply = (object) => kubectl(["apply", "-f", "-"], { input: JSON.stringify(object) });

const CLIENT_FILES = [
  { key: "client", path: "client.mjs" },
  { key: "kafkajs", path: "node_modules/kafkajs/index.js" },
];

/** The client runs from a ConfigMap on the Node of Kontiki's image, so that a cluster needs no second image. */
export async function uploadClient() {
  const { build } = await import("rolldown");
  const { output } = await build({
    input: `${ROOT}/node_modules/kafkajs/index.js`,
    platform: "node",
    write: false,
    output: { format: "cjs", comments: false },
  });
  const data = { client: readFileSync(`${import.meta.dirname}/client.mjs`, "utf8"), kafkajs: output[0].code };
  const input = JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "client" }, data });
  await kubectl(["create", "-f", "-"], { input }); // `apply` would copy it into an annotation, which is too small
}

let clients = 0;

/** An idempotent producer with acks=all, and the check of its history (client.mjs). */
export class Client {
  /** @param login name of a Secret with username, password, and ca.crt or a mechanism, and the host and port to log in at; null: in plain text, as nobody. `answerMs`: how long it waits for a broker that is silent; `spec`: more of the pod's own */
  static async start(options = {}) {
    const { replicas = 3, partitions = 6, rate = 60, bytes = 100, login = null, answerMs = 5_000, spec = {} } = options;
    const name = `client-${clients++}`;
    const env = {
      BOOTSTRAP:
        login === null
          ? `${RELEASE}:9092`
          : `${login.host ?? `${RELEASE}.${NAMESPACE}.svc.cluster.local`}:${login.port}`,
      ...(login === null ? {} : { LOGIN: "/login" }),
      TOPIC: name,
      PARTITIONS: partitions,
      REPLICAS: replicas,
      RATE: rate,
      BYTES: bytes,
      ANSWER_MS: answerMs,
    };
    const pod = {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name, labels: { app: "client" } },
      spec: {
        restartPolicy: "Never",
        terminationGracePeriodSeconds: 1,
        automountServiceAccountToken: false,
        enableServiceLinks: false,
        securityContext: POD_SECURITY.pod,
        containers: [
          {
            name: "client",
            image: imageName(),
            command: ["/usr/bin/node", "/client/client.mjs"],
            imagePullPolicy: IMAGE.pullPolicy,
            securityContext: POD_SECURITY.container,
            // Without a request, a pod gets so little CPU on a busy machine that its connections time out.
            resources: { requests: { cpu: "50m" } },
            env: Object.entries(env).map(([key, value]) => ({ name: key, value: String(value) })),
            volumeMounts: [
              { name: "client", mountPath: "/client" },
              ...(login === null ? [] : [{ name: "login", mountPath: "/login", readOnly: true }]),
            ],
          },
        ],
        volumes: [
          { name: "client", configMap: { name: "client", items: CLIENT_FILES } },
          ...(login === null ? [] : [{ name: "login", secret: { secretName: login.secret } }]),
        ],
        ...spec,
      },
    };
    await apply(pod);
    const client = new Client(name);
    await until("the client answers", 180_000, () => client.status());
    return client;
  }

  constructor(name) {
    this.name = name;
  }

  /** Requests go through the API server, because pod addresses are usually unreachable from outside a cluster. */
  async #ask(method, path, forS) {
    const url = `/api/v1/namespaces/${NAMESPACE}/pods/${this.name}:8081/proxy${path}`;
    const verb = method === "GET" ? ["get"] : ["create", "-f", "-"];
    return JSON.parse(await kubectl([...verb, "--raw", url], { forMs: (forS + 5) * 1_000 }));
  }

  status() {
    return this.#ask("GET", "/status", 5);
  }

  /** Gaps count from here on. */
  mark() {
    return this.#ask("POST", "/mark", 5);
  }

  /** Overrides `hostAliases` for new connections. */
  async follow(aliases) {
    for (const { ip, hostnames } of aliases)
      for (const name of hostnames) await this.#ask("POST", `/moved?name=${name}&address=${ip}`, 5);
  }

  /** Every partition takes records now. */
  flows(forMs = 120_000) {
    return until(
      "records are acknowledged",
      forMs,
      async () => {
        const status = await this.status();
        return status.acked > 0 && status.silentMs < 1_000 ? status : null;
      },
      200,
    );
  }

  /** @throws where something acknowledged is not there, or the client was told an error that it could not try again after */
  async finish() {
    const result = await this.#ask("POST", "/finish", 240);
    await k("delete", "pod", this.name, "--wait=false");
    const errors = JSON.stringify(result.told);
    if (result.wrong.length > 0)
      throw new Error(`the history is broken: ${result.wrong.slice(0, 5).join("; ")}\nclient errors: ${errors}`);
    if (result.failed > 0) throw new Error(`${result.failed} records were given up: ${errors}`);
    return result;
  }
}
