/** What the chart tells a node, given to the build: every pod's settings are read, and one node is started with them, on loopback. */
import { execFile, execFileSync } from "node:child_process";
import { createServer } from "node:net";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { ADMINISTRATOR, authority, saveSecrets } from "../certificates.mjs";
import { hasExited, launch } from "../../launch.mjs";
import { retryUntil } from "../../wait.mjs";
import { podOf } from "./restricted.mjs";

const repository = resolve(import.meta.dirname, "../../..");
const require = createRequire(import.meta.url);
const START_MS = 30_000;

/** The settings files of a set's pods, by the paths at which they are mounted. */
function mountedFiles(set, objects) {
  const pod = podOf(set);
  const maps = new Map(
    objects.filter((object) => object.kind === "ConfigMap").map((object) => [object.metadata.name, object.data]),
  );
  return new Map(
    pod.containers[0].volumeMounts.flatMap(({ name, mountPath }) => {
      const map = pod.volumes.find((volume) => volume.name === name)?.configMap?.name;
      return Object.entries(maps.get(map) ?? {}).map(([file, text]) => [`${mountPath}/${file}`, text]);
    }),
  );
}

const environmentOf = (pod) => ({ POD_NAME: pod, POD_IP: "10.1.2.3", HOST_IP: "fd00::7", ZONE: "eu-1a" });

/** Every Secret that the values of `ci` name, where the settings are told to look for it. */
function withSecrets(folder) {
  const secrets = join(folder, "secrets-");
  const signer = authority();
  const certificate = signer.sign("kontiki", ["localhost", "127.0.0.1"]);
  signer.remove();
  saveSecrets(folder, {
    "secrets-tls": certificate,
    "secrets-ca": { "ca.crt": certificate["ca.crt"] },
    "secrets-admin": ADMINISTRATOR,
    "secrets-secrets/shop.passwords": { shop: "s3cret" },
  });
  return (text) => text.replace(/\/etc\/kontiki-(?=(tls|ca|admin|secrets)\b)/g, secrets);
}

/** Those that the chart has made itself, wherever a node mounts them. */
function saveOwnSecrets(folder, objects) {
  for (const pod of objects.filter(({ kind }) => kind === "StatefulSet").map(podOf))
    for (const { name, mountPath } of pod.containers[0].volumeMounts) {
      const wanted = pod.volumes.find((volume) => volume.name === name)?.secret?.secretName;
      const data = objects.find(({ kind, metadata }) => kind === "Secret" && metadata.name === wanted)?.data;
      const keys = Object.entries(data ?? {}).map(([key, text]) => [key, Buffer.from(text, "base64")]);
      if (data !== undefined)
        saveSecrets(folder, { [mountPath.replace("/etc/kontiki-", "secrets-")]: Object.fromEntries(keys) });
    }
}

/** @returns the files in the order in which the container is told them */
function saveSettings(folder, set, objects, placed = (text) => text) {
  const files = mountedFiles(set, objects);
  const { args } = podOf(set).containers[0];
  return args
    .filter((word) => word !== "--config")
    .map((path, i) => {
      const file = join(folder, `${i}.properties`);
      if (!files.has(path)) throw new Error(`${set.metadata.name}: nothing is mounted at ${path}`);
      writeFileSync(file, placed(files.get(path)));
      return file;
    });
}

/** Reads the settings of every pod as it would. @returns one line a complaint, those of `look` among them */
export function asEachPod(objects, look) {
  const { loadSettings } = require(join(repository, "dist/node/load-settings.js"));
  const { nodeConfig } = require(join(repository, "dist/node/config.js"));
  const { consoleConfig } = require(join(repository, "dist/node/console/config.js"));
  const { registryConfig } = require(join(repository, "dist/node/schemas/registry-listener-config.js"));
  const { hasRegistry } = require(join(repository, "dist/node/schemas/registry-enabled-check.js"));
  const folder = mkdtempSync(join(tmpdir(), "kontiki-settings-"));
  const placed = withSecrets(folder);
  saveOwnSecrets(folder, objects);
  try {
    return objects
      .filter((object) => object.kind === "StatefulSet")
      .flatMap((set) => {
        const files = saveSettings(folder, set, objects, placed);
        return Array.from({ length: set.spec.replicas }, (_, ordinal) => `${set.metadata.name}-${ordinal}`).flatMap(
          (pod, ordinal) => {
            try {
              const { settings, warnings } = loadSettings(files, environmentOf(pod));
              const config = nodeConfig(settings, pod);
              const registry = hasRegistry(config) ? registryConfig(config) : null;
              return [...warnings, ...look(config, { pod, ordinal, web: consoleConfig(config), registry })].map(
                (wrong) => `${pod}: ${wrong}`,
              );
            } catch (error) {
              return [`${pod}: ${error.message}`];
            }
          },
        );
      });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** @returns what pods complain about */
export function readSettingsOf(objects) {
  return asEachPod(objects, ({ nodeId }, { pod, ordinal }) =>
    nodeId === ordinal + (pod.includes("-broker-") ? 100 : 0) ? [] : [`has id ${nodeId}`],
  );
}

/** @returns brokers that send clients elsewhere than to their own Service */
export function externalOf(objects) {
  const services = objects.filter((object) => object.kind === "Service");
  return asEachPod(objects, ({ nodeId, listeners }, { pod }) => {
    const told = listeners.find((one) => one.name === "EXTERNAL")?.advertised;
    const service = services.find((object) => object.spec.selector["statefulset.kubernetes.io/pod-name"] === pod);
    const [port] = service?.spec.ports ?? [];
    const host = service?.spec.type === "NodePort" ? environmentOf(pod).HOST_IP : `b${nodeId}.kafka.example.com`;
    return told?.port === (port?.nodePort ?? port?.port) && told.host === host
      ? []
      : [`clients are told ${told?.host}:${told?.port}, its Service is ${service?.metadata.name}`];
  });
}

/** The folder that an image is made of. */
export function layOut() {
  const work = mkdtempSync(join(tmpdir(), "kontiki-image-"));
  const folder = join(work, "app");
  console.log(
    `   ${execFileSync(process.execPath, [join(repository, "deploy/image.mjs"), folder], { encoding: "utf8" })
      .trim()
      .replace(folder, "the image's folder")}`,
  );
  return { folder, remove: () => rmSync(work, { recursive: true, force: true }) };
}

function run(folder, words, input = "") {
  const running = promisify(execFile)(process.execPath, [join(folder, "kontiki"), ...words], { timeout: START_MS });
  running.child.stdin.end(input);
  return running;
}

/** @returns commands and options that the program does not know */
export async function commandsKnown(folder, commands) {
  const options = new Map();
  for (const [, ...words] of commands) {
    const end = words.findIndex((word) => word.startsWith("-"));
    const command = words.slice(0, end < 0 ? undefined : end).join(" ");
    options.set(command, new Set([...(options.get(command) ?? []), ...words.filter((word) => word.startsWith("--"))]));
  }
  const wrong = [...options].map(async ([command, given]) => {
    const help = await run(folder, [...command.split(" "), "--help"]).then(
      ({ stdout }) => stdout,
      () => "",
    );
    if (!help.startsWith(`Usage: kontiki ${command} `)) return [`there is no command: kontiki ${command}`];
    return [...given]
      .filter((option) => !help.includes(`${option} `) && !help.includes(`${option},`))
      .map((option) => `kontiki ${command} has no ${option}`);
  });
  return (await Promise.all(wrong)).flat();
}

/** Ports that are free, the first with a 0 at its end, so that a node's id can take its place. */
export async function freePorts(count = 4) {
  const isFree = (port) =>
    new Promise((settle) => {
      const server = createServer();
      server.once("error", () => settle(false));
      server.listen(port, "127.0.0.1", () => server.close(() => settle(true)));
    });
  for (;;) {
    const first = 10 * (2_000 + Math.floor(Math.random() * 800));
    if ((await Promise.all(Array.from({ length: count }, (_, i) => isFree(first + i)))).every(Boolean)) return first;
  }
}

/** What commands in a pod are given, as a file here; null where the cluster is open to everybody. */
function clientFile(work, set, objects, placed) {
  const text = mountedFiles(set, objects).get("/etc/kontiki/client.properties");
  if (text === undefined) return null;
  const file = join(work, "client.properties");
  writeFileSync(file, placed(text));
  return file;
}

/**
 * A cluster of one: other addresses, folders below another root, and all else as the chart has it.
 * @param metrics names that it has to serve
 * @param more further checks; gets a function that runs a command there, a folder, the address, and that of the console
 */
export async function startNode(folder, objects, metrics = [], more = () => []) {
  const work = mkdtempSync(join(tmpdir(), "kontiki-node-"));
  const port = await freePorts();
  const [set] = objects.filter((object) => object.kind === "StatefulSet");
  const here = join(work, "here.properties");
  const placed = withSecrets(work);
  const client = clientFile(work, set, objects, placed);
  const protocol = client === null ? "PLAINTEXT" : /^security\.protocol=(.*)$/m.exec(readFileSync(client, "utf8"))[1];
  const hasConsole = mountedFiles(set, objects).get("/etc/kontiki/node.properties").includes("console.listener=");
  const [, folders] = /^log\.dirs=(.*)$/m.exec(mountedFiles(set, objects).get("/etc/kontiki/node.properties"));
  writeFileSync(
    here,
    [
      `kontiki.quorum.address=127.0.0.1:${port / 10}{id}`,
      `listeners=CONTROLLER://127.0.0.1:${port},${protocol}://127.0.0.1:${port + 1}`,
      `advertised.listeners=${protocol}://127.0.0.1:${port + 1}`,
      `inter.broker.listener.name=${protocol}`,
      `kontiki.http.listener=127.0.0.1:${port + 2}`,
      `kontiki.console.listener=${hasConsole ? port + 3 : ""}`,
      `log.dirs=${folders.replace(/(^|,)\//g, `$1${work}/`)}`,
    ].join("\n"),
  );
  const files = [...saveSettings(work, set, objects, placed), here].flatMap((file) => ["--config", file]);
  const bootstrap = `127.0.0.1:${port + 1}`;
  const env = { ...environmentOf(`${set.metadata.name}-0`), KONTIKI_BOOTSTRAP: bootstrap };
  const { child, printed, stop } = launch(process.execPath, [join(folder, "kontiki"), "node", ...files], { env });
  try {
    const isSettled = async () => hasExited(child) || (await fetch(`http://127.0.0.1:${port + 2}/ready`)).ok;
    const isInTime = await retryUntil(START_MS, "the node is ready", isSettled, 100).catch(() => false);
    if (!isInTime || hasExited(child)) return [`it is not ready: ${printed.all.slice(-2_000)}`];
    const reach = ["--bootstrap", bootstrap, ...(client === null ? [] : ["--command-config", client])];
    await run(folder, ["topics", "create", "chart", ...reach]);
    await run(folder, ["produce", "chart", ...reach], "a record\n");
    const { stdout } = await run(folder, ["consume", "chart", "--no-follow", ...reach]);
    const secret = [ADMINISTRATOR.password, "PRIVATE KEY"].filter((one) => printed.all.includes(one));
    const page = await fetch(`http://127.0.0.1:${port + 2}/metrics`).then((answer) => answer.text());
    return [
      ...metrics.filter((name) => !page.includes(`\n${name}{`)).map((name) => `there is no metric ${name}`),
      ...(await more(
        (words, last) => run(folder, [...words, ...reach, ...last]),
        work,
        bootstrap,
        `http://127.0.0.1:${port + 3}`,
      )),
      ...(stdout === "a record\n" ? [] : [`read back: ${stdout}`]),
      ...secret.map((one) => `what it printed holds ${one}`),
    ];
  } finally {
    const late = setTimeout(() => child.kill("SIGKILL"), 20_000);
    await stop("SIGTERM");
    clearTimeout(late);
    rmSync(work, { recursive: true, force: true });
  }
}
