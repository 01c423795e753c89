/** One release of the chart, a client beside it, and what a person would do with kubectl and helm. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inLab, kubectl, lab, ROOT, run, until } from "./lab.mjs";

export const NAMESPACE = "kontiki-test";
export const RELEASE = "kontiki";
export const CHART = `${ROOT}/deploy/chart`;
export const IMAGE = { name: "localhost/kontiki", tag: "1" };
export const CLIENT_IMAGE = "localhost/kontiki-client:1";
const POD_SECURITY = {
  pod: { runAsNonRoot: true, runAsUser: 10_001, seccompProfile: { type: "RuntimeDefault" } },
  container: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ["ALL"] } },
};

/** The same folders as deploy/Dockerfile has. @param root a checkout that is built */
async function nodeImage(root, tag, folder) {
  await run("node", [`${root}/deploy/image.mjs`, `${folder}/app-${tag}`], { forMs: 120_000 });
  const out = join(folder, `kontiki-${tag}.tar`);
  await lab(
    [
      "image",
      "--name",
      `${IMAGE.name}:${tag}`,
      "--out",
      out,
      "--node",
      "--add",
      `${folder}/app-${tag}:/app`,
      "--entrypoint",
      '["/app/kontiki"]',
      "--add",
      `${import.meta.dirname}/slow-recovery.cjs:/test/slow-recovery.cjs`,
      "--env",
      "NODE_OPTIONS=--require=/test/slow-recovery.cjs",
      "--env",
      "PATH=/app:/usr/bin",
      "--user",
      "10001:10001",
    ],
    { forMs: 120_000 },
  );
  return out;
}

async function inFolder(work) {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-image-"));
  try {
    await work(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Of a released build, by its commit; test/harness/released/run.sh has fetched it. */
export const loadReleased = (root, tag) =>
  inFolder(async (folder) => lab(["load", await nodeImage(root, tag, folder)], { forMs: 180_000 }));

/** This build, and a client of its own. */
export const loadImages = () =>
  inFolder(async (folder) => {
    const app = await nodeImage(ROOT, IMAGE.tag, folder);
    const client = join(folder, "client.tar");
    await lab(
      [
        "image",
        "--name",
        CLIENT_IMAGE,
        "--out",
        client,
        "--node",
        "--add",
        `${import.meta.dirname}/client.mjs:/app/client.mjs`,
        "--add",
        `${ROOT}/node_modules/kafkajs:/app/node_modules/kafkajs`,
        "--entrypoint",
        '["/usr/bin/node","/app/client.mjs"]',
        "--user",
        "10001:10001",
      ],
      { forMs: 120_000 },
    );
    await lab(["load", app, client], { forMs: 180_000 });
  });

/** With all that a run has left there. */
export const removeNamespace = () =>
  kubectl(["delete", "namespace", NAMESPACE, "--ignore-not-found", "--timeout=180s"], { forMs: 190_000 });

export async function makeNamespace() {
  await removeNamespace(); // of a run that was cut off
  await kubectl(["create", "namespace", NAMESPACE]);
  await kubectl(["label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted"]);
}

export const k = (...args) => kubectl(["-n", NAMESPACE, ...args], { forMs: 700_000 });

export class Cluster {
  /** @param helm "helm3" or "helm4"; `values` as given on the command line */
  constructor(helm, values) {
    this.helm = helm;
    this.chart = CHART;
    this.values = { "image.repository": IMAGE.name, "image.tag": IMAGE.tag, "image.pullPolicy": "Never", ...values };
    /** Other options that give values, such as --set-file. */
    this.more = [];
  }

  options() {
    return [...Object.entries(this.values).flatMap(([name, value]) => ["--set", `${name}=${value}`]), ...this.more];
  }

  async #helm(verb, rest, forMs) {
    const sets = verb === "install" || verb === "upgrade" ? this.options() : [];
    return lab(
      [this.helm, verb, RELEASE, "-n", NAMESPACE, ...sets, ...rest, "--timeout", `${Math.round(forMs / 1_000)}s`],
      { forMs: forMs + 10_000 },
    );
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
    return lab([this.helm, "test", RELEASE, "-n", NAMESPACE, "--logs"], { forMs: 180_000 });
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
  await apply({ apiVersion: "v1", kind: "Secret", metadata: { name }, stringData: data });
}

export async function apply(object) {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-object-"));
  writeFileSync(join(folder, "object.json"), JSON.stringify(object));
  await k("apply", "-f", join(folder, "object.json")).finally(() => rmSync(folder, { recursive: true }));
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
            image: CLIENT_IMAGE,
            imagePullPolicy: "Never",
            securityContext: POD_SECURITY.container,
            env: Object.entries(env).map(([key, value]) => ({ name: key, value: String(value) })),
            volumeMounts: login === null ? [] : [{ name: "login", mountPath: "/login", readOnly: true }],
          },
        ],
        volumes: login === null ? [] : [{ name: "login", secret: { secretName: login.secret } }],
        ...spec,
      },
    };
    await apply(pod);
    const ip = await until(
      "the client runs",
      120_000,
      async () => (await k("get", "pod", name, "-o", "jsonpath={.status.podIP}")) || null,
    );
    const client = new Client(name, ip);
    await until("the client answers", 60_000, () => client.status());
    return client;
  }

  constructor(name, ip) {
    this.name = name;
    this.ip = ip;
  }

  async #ask(method, path, forS) {
    return JSON.parse(
      await inLab(["curl", "-sS", "-m", String(forS), "-X", method, `http://${this.ip}:8081${path}`], {
        forMs: (forS + 5) * 1_000,
      }),
    );
  }

  status() {
    return this.#ask("GET", "/status", 5);
  }

  /** Gaps count from here on. */
  mark() {
    return this.#ask("POST", "/mark", 5);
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
    if (result.wrong.length > 0) throw new Error(`the history is broken: ${result.wrong.slice(0, 5).join("; ")}`);
    if (result.failed > 0) throw new Error(`${result.failed} records were given up: ${JSON.stringify(result.told)}`);
    return result;
  }
}
