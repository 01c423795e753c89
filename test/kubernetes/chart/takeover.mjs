/** The takeover of Bitnami's claims: Kafka's settings reach the nodes, nothing is more open than before, and nothing is lost with the value. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { configured, inPod, PASSWORDS, USER_PASSWORDS } from "../bitnami.mjs";
import { apiServer } from "./api.mjs";
import { commandsOf, podOf, violations } from "./restricted.mjs";
import { asEachPod, commandsKnown } from "./settings.mjs";
import { helm, MAJORS } from "./tools.mjs";
import { againstSchemas, againstTypes } from "./types.mjs";

const untrue = (facts) => Object.keys(facts).filter((what) => !facts[what]);
const kafka = (options = {}) => configured({ name: "kafka", namespace: "shop", ...options });
const ofPod = (options, id = 0) => inPod(kafka(options), id, "some-pod");
const KEEPS = ["log.retention.hours = -1", "log.cleanup.policy: compact,\\", "   delete"];
const GUARDED = [
  "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users=User:user1",
];

const named = (kind, name, more = {}) => [name, { apiVersion: "v1", kind, metadata: { name }, ...more }];
const CLAIMS = ["controller-0", "controller-1", "controller-2", "broker-0"].map((pod) => `data-kafka-${pod}`);
/** As it is once Bitnami's release is uninstalled. @param objects more that is there */
function namespaceWith(objects = []) {
  const of = (kind) => objects.filter((one) => one.kind === kind).map((one) => [one.metadata.name, owned(one)]);
  return {
    configmaps: Object.fromEntries([named("ConfigMap", "kube-root-ca.crt"), ...of("ConfigMap")]),
    secrets: Object.fromEntries(of("Secret")),
    statefulsets: Object.fromEntries(of("StatefulSet")),
    persistentvolumeclaims: Object.fromEntries(CLAIMS.map((name) => named("PersistentVolumeClaim", name))),
  };
}
function owned(object) {
  const annotations = { "meta.helm.sh/release-name": "r", "meta.helm.sh/release-namespace": "shop" };
  return {
    ...object,
    metadata: { labels: { "app.kubernetes.io/managed-by": "Helm" }, ...object.metadata, annotations },
  };
}
const secretOf = (name, keys) =>
  named("Secret", name, { data: Object.fromEntries(Object.entries(keys).map(([key, text]) => [key, btoa(text)])) })[1];
const TLS = secretOf("tls", { "tls.crt": "-", "tls.key": "-", "ca.crt": "-" });

export async function checkTakeover({ check, chart, folder, objectsOf }) {
  const work = mkdtempSync(join(tmpdir(), "kontiki-takeover-"));
  let files = 0;
  const saved = (text) => {
    const path = join(work, String(files++));
    writeFileSync(path, text);
    return path;
  };
  /** @returns the objects, or what Helm refuses with. `there`: null if Helm only renders templates */
  async function render({ settings, brokers, set = [], more = [], there = [], name = "kafka", major = 4 }) {
    const api = there === null ? null : await apiServer(namespaceWith(there));
    const given = [
      ...(settings === undefined ? [] : ["--set-file", `takeover.settings=${saved(settings)}`]),
      ...(brokers === undefined ? [] : ["--set-file", `takeover.brokerSettings=${saved(brokers)}`]),
      ...[`fullnameOverride=${name}`, ...set].flatMap((pair) => ["--set", pair]),
    ];
    return helm(major, "template", "r", chart, "--namespace", "shop", ...(api?.options ?? []), ...given, ...more)
      .then(objectsOf, (error) => error.message)
      .finally(() => api?.close());
  }
  async function rendered(options) {
    const objects = await render(options);
    if (typeof objects === "string") throw new Error(objects);
    return objects;
  }
  const find = (objects, kind, name) => objects.find((one) => one.kind === kind && one.metadata.name === name);
  const propertiesOf = (objects) => find(objects, "ConfigMap", "kafka-controller").data["node.properties"];
  /** @param facts of a pod's configuration and its listeners */
  const ofEachPod = (objects, facts) =>
    asEachPod(objects, (config, { pod }) =>
      untrue(facts(config, Object.fromEntries(config.listeners.map((one) => [one.name, one])), pod)),
    );
  const asBefore = ({ settings, nodeSecurity }, { SASL_PLAINTEXT: clients, REPLICATION: between, ...others }, pod) => ({
    "records are kept for ever": settings.text("log.retention.hours") === "-1",
    "a continued line is whole": settings.text("log.cleanup.policy") === "compact,delete",
    "min.insync.replicas is left to the takeover": !settings.has("min.insync.replicas"),
    "the same passwords": ["user1", "shop"].every(
      (user) => clients.security.sasl.plainUsers.get(user) === PASSWORDS[user],
    ),
    "the same address":
      `${clients.advertised.host}:${clients.advertised.port}` ===
      `${pod}.${pod.replace(/\d+$/, "headless")}.shop.svc.cluster.local:9092`,
    "no other listener": Object.keys(others).length === 0,
    "replication needs a certificate": between.security.tls?.clients === "required",
    "and so do the controllers": nodeSecurity?.accepts.plaintext === false,
  });

  for (const major of MAJORS)
    await check(
      `takeover, helm ${major}: one value gives the nodes Kafka's settings, logins and addresses`,
      async () => {
        const set = ["takeover.acceptLoss={retention:a,unknown:b}"];
        const objects = await rendered({ settings: ofPod({ more: KEEPS }), set, major });
        const open = JSON.stringify(objects.filter(({ kind }) => kind !== "Secret"));
        const headless = find(objects, "Service", "kafka-controller-headless");
        return [
          ...(await againstSchemas(objects)),
          ...(await againstTypes(objects)),
          ...ofEachPod(objects, (config, listeners, pod) => ({
            ...asBefore(config, listeners, pod),
            "it takes over": config.settings.flag("kontiki.takeover"),
            "it accepts the named losses":
              config.settings.text("kontiki.takeover.accept.loss") === "retention:a,unknown:b",
            "it founds no empty cluster": !config.mayBootstrap,
          })),
          ...untrue({
            "passwords are in the Secret alone": Object.values(PASSWORDS).every((password) => !open.includes(password)),
            "pods have Bitnami's names":
              find(objects, "StatefulSet", "kafka-controller").spec.serviceName === headless.metadata.name,
            "they find each other before they are ready": headless.spec.publishNotReadyAddresses,
          }),
        ];
      },
    );

  await check("takeover: separate brokers, ACLs, and passwords from Bitnami's Secret", async () => {
    const objects = await rendered({
      settings: kafka({ roles: "controller", more: GUARDED }),
      brokers: kafka({ roles: "broker", more: [...KEEPS, ...GUARDED] }),
      set: ["controller.combined=false", "broker.replicas=1"],
      there: [secretOf("kafka-user-passwords", USER_PASSWORDS)],
    });
    return ofEachPod(objects, (config, listeners, pod) => ({
      ...(config.roles.broker ? asBefore(config, listeners, pod) : {}),
      "ACLs count": [...(config.access?.superUsers ?? [])].join() === "User:user1,User:kontiki-admin",
      "Kafka's file is that of its pool": config.settings
        .text("kontiki.takeover.settings")
        .endsWith(`/${pod.split("-")[1]}.properties`),
    }));
  });

  await check("takeover: TLS and clients' certificates stay required, also with separate controllers", async () => {
    const more = ["ssl.client.auth=required", "ssl.keystore.location=/certs/kafka.keystore.jks"];
    const file = (roles, id) => ofPod({ roles, more }, id).replace("CLIENT:SASL_PLAINTEXT", "CLIENT:SSL");
    const objects = await rendered({
      settings: file("controller", 0),
      brokers: file("broker", 100),
      set: ["tls.existingSecret=tls", "controller.combined=false", "broker.replicas=1"],
      there: [TLS],
    });
    return ofEachPod(objects, ({ roles }, { SSL }) => ({
      required: !roles.broker || SSL?.security.tls.clients === "required",
    }));
  });

  await check("takeover: what cannot be carried over is refused, with the way round", async () => {
    const changed = (from, to) => ({ settings: ofPod().replace(from, to) });
    const plus = (...more) => ({ settings: ofPod({ more }) });
    const bitnamis = {
      kind: "StatefulSet",
      apiVersion: "apps/v1",
      metadata: { name: "kafka-controller" },
      spec: { selector: { matchLabels: { "app.kubernetes.io/part-of": "kafka" } } },
    };
    const cases = [
      [{ settings: "server.properties" }, /with --set-file/],
      [{ ...plus(), name: "other" }, /--set fullnameOverride=kafka/],
      [{ settings: ofPod({ voters: 1 }) }, /--set controller.replicas=1/],
      [{ settings: ofPod({ roles: "controller" }) }, /controller.combined=false,broker.replicas=NUMBER/],
      [
        { settings: ofPod({ voters: 5 }), set: ["controller.replicas=5"] },
        /PersistentVolumeClaim data-kafka-controller-3 was not found.*without=\{3\}/,
      ],
      [{ ...plus(), set: ["broker.replicas=1"] }, /takeover.brokerSettings: pass/],
      [
        { ...plus(), brokers: ofPod({ roles: "broker" }, 0), set: ["broker.replicas=1"] },
        /has a broker 0.*kontiki copy/,
      ],
      [
        { ...plus(), brokers: ofPod({ roles: "broker", more: KEEPS }, 100), set: ["broker.replicas=1"] },
        /policy differs/,
      ],
      [changed("=0@", "=1000@"), /has the voter 1000@.*kontiki copy/],
      [plus("zookeeper.connect=zookeeper:2181"), /uses ZooKeeper/],
      [{ settings: kafka() }, /has placeholders/],
      [changed(`"${PASSWORDS.user1}"`, '"${env:PASSWORD}"'), /reference that the chart cannot resolve/],
      [changed("CLIENT:SASL_PLAINTEXT", "CLIENT:SASL_SSL"), /tls.existingSecret: specify a Secret/],
      [changed("listeners=CLIENT", "listeners=PLAINTEXT://:9096,CLIENT"), /no equivalent of Kafka's listener/],
      [
        { settings: ofPod().replace("listeners=", "listeners=EXTERNAL://:9095,").replace("map=", "map=EXTERNAL:SSL,") },
        /listeners.external: Kafka has/,
      ],
      [{ ...plus(), set: ["listeners.internal.port=9096"] }, /clients use SASL_PLAINTEXT on port 9092/],
      [plus("authorizer.class.name=com.example.Authorizer"), /is Java code/],
      [plus("sasl.enabled.mechanisms=GSSAPI"), /GSSAPI is not supported/],
      [{ ...plus(), there: null }, /generate a new one on every run/],
      [{ ...plus(), there: [bitnamis] }, /has the selector of Bitnami's chart/],
      [{ set: ["takeover.run=undo"] }, /requires takeover.settings/],
    ];
    const said = await Promise.all(cases.map(([options]) => render(options)));
    return cases.flatMap(([, why], i) =>
      typeof said[i] === "string" && why.test(said[i]) ? [] : [`${why}: ${said[i]}`.slice(0, 400)],
    );
  });

  await check("takeover: the value can stay, or go once the values for which it stands are kept", async () => {
    const settings = ofPod({ more: KEEPS });
    const there = await rendered({ settings });
    const upgrade = (options) => ({ ...options, there, more: ["--is-upgrade", ...(options.more ?? [])] });
    const advised = find(there, "ConfigMap", "kafka-takeover").data["values.yaml"];
    const [again, forgotten, partly, kept, undone] = await Promise.all([
      rendered(upgrade({ settings, set: ["controller.replicas=5", "broker.replicas=2"] })),
      render(upgrade({})),
      render(upgrade({ more: ["--values", saved(advised.replace(/.*retention.*\n/, ""))] })),
      rendered(upgrade({ more: ["--values", saved(advised)] })),
      render(upgrade({ settings, set: ["takeover.run=undo"] })),
    ]);
    const secret = find(there, "Secret", "kafka-takeover");
    return untrue({
      "it scales with the value, and restarts nobody": propertiesOf(again) === propertiesOf(there),
      "the certificate stays": find(again, "Secret", "kafka-takeover").data["tls.key"] === secret.data["tls.key"],
      "forgetting it is refused": /would lose Kafka's settings/.test(forgotten),
      "and so is forgetting a part": /would lose Kafka's settings/.test(partly),
      "the advised file gives the same settings":
        propertiesOf(kept) === propertiesOf(there).replace(/^kontiki\.takeover.*\n/gm, ""),
      "the Secret outlives the value": secret.metadata.annotations["helm.sh/resource-policy"] === "keep",
      "no upgrade turns the nodes into Jobs": /requires a separate release/.test(undone),
    });
  });

  await check("takeover: a dry run and an undo are Jobs on Kafka's claims, in a release without nodes", async () => {
    const run = (what) =>
      rendered({ settings: ofPod(), name: "check", set: [`takeover.run=${what}`, "topics.orders.partitions=1"] });
    const [dry, ...undoing] = await Promise.all(["dry-run", "undo-dry-run", "undo"].map(run));
    const jobs = (objects) => objects.filter(({ kind }) => kind === "Job").map(podOf);
    const all = [dry, ...undoing].flatMap(jobs);
    const isReadOnly = (pod) => pod.containers[0].volumeMounts[0].readOnly && pod.securityContext.fsGroup === undefined;
    return [
      ...(await againstTypes(dry)),
      ...all.flatMap(violations),
      ...(await commandsKnown(
        folder,
        [dry, ...undoing].flatMap((objects) => commandsOf(jobs(objects)[0])),
      )),
      ...untrue({
        "one for each claim":
          jobs(dry)
            .map((pod) => pod.volumes.at(-1).persistentVolumeClaim.claimName)
            .join() === CLAIMS.slice(0, 3).join(),
        "no node, and no name of Kafka's": dry.every(
          ({ kind, metadata }) => kind !== "StatefulSet" && metadata.name.startsWith("check"),
        ),
        "a dry run changes no file": jobs(dry).every(isReadOnly),
        "only an undo is confirmed": all.filter((pod) => pod.containers[0].command.includes("--yes")).length === 3,
      }),
    ];
  });
  rmSync(work, { recursive: true });
}
