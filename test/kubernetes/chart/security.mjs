/** With authentication, a port is open only if the values say so, and then the notes, the log and `check` report it. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ADMINISTRATOR, authority, saveSecrets } from "../certificates.mjs";
import { ROOT, run, until } from "../processes.mjs";
import { openPorts } from "../probe-ports.mjs";
import { hasExited, launchKontiki, MAIN } from "../../launch.mjs";
import { apiServer } from "./api.mjs";
import { renderMatrix } from "./security-matrix.mjs";
import { freePorts } from "./settings.mjs";
import { helm, MAJORS } from "./tools.mjs";

const built = (path) => createRequire(import.meta.url)(join(ROOT, "dist", path));
const POD = { POD_NAME: "r-kontiki-controller-0", HOST_IP: "127.0.0.1", ZONE: "a" };

const SECRETS = "tls.existingSecret=tls,auth.adminSecret=admin";
const SASL = `${SECRETS},listeners.internal.protocol=SASL_SSL`;
const NO_TLS = "auth.adminSecret=admin,listeners.internal.protocol=SASL_PLAINTEXT";
const PLAIN = `${SASL},tls.nodes=plain`;
const ONLY = `${SASL},tls.nodes=only`;
const EXTERNAL = "listeners.external.enabled=true,listeners.external.type=NodePort";
const external = (protocol) => `${EXTERNAL},listeners.external.protocol=${protocol}`;
const OPEN_INSIDE = `${SECRETS},listeners.internal.protocol=PLAINTEXT,${external("SASL_SSL")}`;
/** What --reuse-values leaves of a chart whose default protocol was PLAINTEXT. */
const REUSED = "defaultsVersion=null,listeners.external.protocol=PLAINTEXT";

/** The installed values (or "install", or "template" for no lookups), the new values, and the expected output. */
const CHANGES = [
  ["install", `${SASL},${EXTERNAL}`, /external\.protocol: .* port 9094 would accept unauthenticated connections/],
  [
    "install",
    `${SECRETS},${external("SASL_SSL")}`,
    /internal\.protocol: .* port 9092 would accept unauthenticated connections/,
  ],
  [
    "install",
    `${SECRETS},listeners.internal.protocol=SSL,config.ssl\\.client\\.auth=required,${EXTERNAL}`,
    /9094 would/,
  ],
  ["install", `${SASL},tls.nodes=both,auth.acl.enabled=true`, /Install with tls\.nodes=only/],
  ["install", NO_TLS, /9091 and 9093 would accept unauthenticated connections/],
  ["install", `${NO_TLS},tls.nodes=plain`, /WARNING[^]*port 9091[^]*port 9093[^]*=SECRET\n.*=both\n.*=only/],
  ["install", `${OPEN_INSIDE},service.type=LoadBalancer`, /would also expose listeners\.internal/],
  ["install", `${SASL},image.tag=0.3.0`, /WARNING[^]*port 9091: image 0\.3\.0 accepts any certificate/],
  ["template", `${PLAIN},networkPolicy.enabled=false`, /any pod could bypass that at ports 9091 and 9093/],
  [PLAIN, `${SASL},networkPolicy.enabled=false`, /For a running cluster set networkPolicy\.enabled=true/],
  ["template", `${OPEN_INSIDE},tls.nodes=plain,networkPolicy.enabled=false`, /controller\.accepts=PLAINTEXT\n/],
  ["template", SASL, /cannot determine whether this cluster is already running/],
  ["template", `${ONLY},${EXTERNAL}`, /port 9094 would accept unauthenticated connections/],
  [PLAIN, SASL, /CONTROLLER:PLAINTEXT,REPLICATION:PLAINTEXT/],
  [PLAIN, `${PLAIN},${REUSED}`, /CONTROLLER:PLAINTEXT,REPLICATION:PLAINTEXT/],
  [
    PLAIN,
    `${PLAIN},${REUSED},${EXTERNAL}`,
    /9094 would accept unauthenticated connections\. Use --reset-then-reuse-values/,
  ],
  [`${SASL},tls.nodes=both`, SASL, /kontiki\.controller\.accepts=PLAINTEXT,SSL/],
  [ONLY, SASL, /^(?![^]*controller\.accepts)[^]*CONTROLLER:SSL,REPLICATION:SSL/],
  [`${ONLY},${external("PLAINTEXT")}`, `${SASL},${EXTERNAL}`, /It uses PLAINTEXT now/],
  [`${ONLY},${external("PLAINTEXT")}`, `${SASL},${external("PLAINTEXT")}`, /EXTERNAL:PLAINTEXT/],
  [`${OPEN_INSIDE},tls.nodes=only`, `${SECRETS},${EXTERNAL}`, /the running listener uses SASL_SSL/],
];

/** Real nodes: the values, the ports that serve anyone, and those that serve another certificate from the same CA. */
const NODES = [
  ["install", `${SASL},${external("SASL_SSL")},schemas.enabled=true`, []],
  ["install", `${SECRETS},listeners.internal.protocol=SSL,tls.clientAuth=required`, [], [9092]],
  ["install", `${SASL},auth.acl.enabled=true,config.allow\\.everyone\\.if\\.no\\.acl\\.found=true`, []],
  ["install", `${NO_TLS},tls.existingSecret=tls`, []],
  ["install", `${PLAIN},${external("SSL")}`, [9091, 9093, 9094]],
  ["template", `${SASL},tls.nodes=both,auth.acl.enabled=true`, [9093]],
];

export async function checkSecurity({ check, chart, objectsOf }) {
  const work = mkdtempSync(join(tmpdir(), "kontiki-security-"));
  const signer = authority();
  const secrets = { tls: signer.sign("kontiki", ["127.0.0.1"]), admin: ADMINISTRATOR };
  const otherCertificate = signer.sign("shop", ["localhost"]);
  const subjectless = {
    node: signer.sign("", ["127.0.0.1", "node.test"]),
    other: signer.sign("", ["127.0.0.1", "shop.test"]),
  };
  signer.remove();
  saveSecrets(work, secrets);
  const object = (kind, name, data) => [name, { apiVersion: "v1", kind, metadata: { name }, data }];
  const settingsIn = (output) => objectsOf(output).find(({ data }) => data?.["node.properties"] !== undefined);

  async function render(major, before, values, verb = "template") {
    const command = [verb, "r", chart, "--namespace", "shop", "--set", values];
    if (before === "template") return helm(major, ...command);
    const installed = before === "install" ? [] : [settingsIn(await render(major, "template", before))];
    const api = await apiServer({
      configmaps: Object.fromEntries([
        object("ConfigMap", "kube-root-ca.crt"),
        ...installed.map((map) => [map.metadata.name, map]),
      ]),
      secrets: Object.fromEntries(Object.entries(secrets).map(([name, data]) => object("Secret", name, data))),
    });
    return helm(major, ...command, ...api.options, ...(before === "install" ? [] : ["--is-upgrade"])).finally(() =>
      api.close(),
    );
  }

  await check("security: no combination of values leaves a port open unasked or unreported", async () => {
    const all = await renderMatrix(chart, join(work, "matrix"));
    const accepted = all.filter(({ properties }) => properties !== undefined);
    console.log(`   ${all.length} combinations, of which the chart accepts ${accepted.length}`);
    assert(accepted.length > all.length / 4, "too few combinations are accepted");
    return accepted.flatMap((one) =>
      portProblems(work, one).map((problem) => `${JSON.stringify(one.values)}: ${problem}`),
    );
  });

  await check("security: no install or upgrade opens a port or changes its protocol silently", async () => {
    const problems = CHANGES.map(async ([before, values, expected], i) => {
      const verb = before === "install" ? "install" : "template"; // only `install` prints the notes
      const output = await render(MAJORS[i % MAJORS.length], before, values, verb).catch((error) => error.message);
      return expected.test(output) ? [] : [`${before} -> ${values}: no ${expected} in ${output.slice(0, 400)}`];
    });
    return (await Promise.all(problems)).flat();
  });

  for (const [before, values, open, openWithCertificate = open] of NODES)
    await check(`security: a node has open ports [${open}] with ${values}`, async () => {
      const { data } = settingsIn(await render(4, before, values));
      await withNode(work, data, async ({ target, log, kontiki }) => {
        assert.deepEqual(await openPorts(target), open);
        assert.deepEqual(await openPorts({ ...target, certificate: otherCertificate }), openWithCertificate);
        assert.deepEqual(await openPorts({ ...target, ports: [9091, 9093], certificate: secrets.tls }), [9091, 9093]);
        const declaredPrivate = values.includes("tls.nodes=plain") ? 1 : 0; // port 9093
        assert.equal(log().match(/authentication-bypass/g)?.length ?? 0, open.length - declaredPrivate, log());
        const report = JSON.parse(await kontiki("check", "--json", ...(open.length === 0 ? ["--require-auth"] : [])));
        assert.equal(report.authentication.bypasses.length, open.length);
      });
    });

  await check("security: certificates with an empty subject are told apart by their alternative names", async () => {
    saveSecrets(work, { tls: subjectless.node });
    await withNode(work, settingsIn(await render(4, "install", SASL)).data, async ({ target }) => {
      assert.deepEqual(await openPorts({ ...target, certificate: subjectless.other }), []);
      assert.deepEqual(await openPorts({ ...target, certificate: subjectless.node }), [9091, 9093]);
    });
  });
  rmSync(work, { recursive: true });
}

/** Saves a settings file whose Secrets are in `work`. */
function saveProperties(work, name, text) {
  writeFileSync(join(work, name), text.replaceAll("/etc/kontiki-", `${work}/`));
  return join(work, name);
}

/** Compares the listeners that a node builds from `properties` with the values, the notes and the node's own report. */
function portProblems(work, { values, properties, warning }) {
  const file = saveProperties(work, "node.properties", `${properties}\nkontiki.quorum.size=1`);
  const { settings } = built("node/load-settings.js").loadSettings(file, POD);
  const { listeners, nodeSecurity, exposure } = built("node/config.js").nodeConfig(settings);
  if (!listeners.some(built("node/http-listener-helpers.js").isGuarded))
    return warning === "" ? [] : ["needless warning"];
  const open = listeners
    .filter(({ security: { sasl, tls } }) => sasl === null && tls?.clients !== "required")
    .map(({ name, bind }) => ({ name, port: bind.port }))
    .concat(nodeSecurity?.accepts.plaintext === false ? [] : [{ name: "CONTROLLER", port: 9093 }]);
  const isExplicit = {
    9091: values.tls.nodes === "plain",
    9092: values.listeners.internal.protocol,
    9093: values.tls.nodes === "plain",
    9094: values.listeners.external?.protocol,
    9095: values.listeners.next?.protocol,
  };
  const { unauthenticatedListeners } = built("protocol/security/unauthenticated-listeners.js");
  const logged = unauthenticatedListeners((name) => settings.text(name)).map(({ listener }) => listener);
  const noted = warning.match(/(?<=port )\d+/g) ?? [];
  const differs = (reported, key) => String(reported.sort()) !== String(open.map((one) => one[key]).sort());
  return [
    ...open.filter(({ port }) => !isExplicit[port]).map(({ port }) => `port ${port} is open`),
    ...(exposure?.isRejected ? [`the node would not start: ${exposure.why}`] : []),
    ...(differs(noted, "port") ? [`the notes name [${noted}]`] : []),
    ...(differs(logged, "name") ? [`the node reports [${logged}]`] : []),
  ];
}

/** Runs one node with the files of a ConfigMap. Only addresses, paths and the number of nodes are changed. */
async function withNode(work, files, inspect) {
  const host = "127.0.0.1";
  const chartPorts = [9093, 9091, 9092, 9094, 8082, 8080];
  const first = await freePorts(chartPorts.length);
  const actual = Object.fromEntries(chartPorts.map((port, i) => [port, first + i]));
  const ports = chartPorts.filter((port) => files["node.properties"].includes(`://:${port}`)).sort();
  const properties = [
    files["node.properties"]
      .replace("{id+31000}", "9094")
      .replace(/(=|:\/\/)[^:,=\s]*:(909\d|808\d)/g, (_, prefix, port) => `${prefix}${host}:${actual[port]}`),
    `kontiki.quorum.address=${host}:${first / 10}{id}`,
    "kontiki.quorum.size=1",
    "kontiki.brokers.expected=1",
    `log.dirs=${mkdtempSync(join(work, "data-"))}`,
  ];
  const config = saveProperties(work, "node.properties", properties.join("\n"));
  const client = saveProperties(work, "client.properties", files["client.properties"]);
  const { child, printed, stop } = launchKontiki(["node", "--config", config], { env: POD });
  try {
    await until("the node is ready", 120_000, () => printed.all.includes("node-ready") || hasExited(child), 50);
    const kontiki = (...words) =>
      run(process.execPath, [MAIN, ...words, "--bootstrap", `${host}:${actual[9092]}`, "--command-config", client]);
    await inspect({ target: { host, ports, actual }, log: () => printed.all, kontiki });
  } catch (cause) {
    throw new Error(`${cause.message}\nthe node's log:\n${printed.all}`, { cause });
  } finally {
    await stop("SIGKILL");
  }
}
