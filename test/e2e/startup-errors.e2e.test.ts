/**
 * A node that cannot start prints the cause and the remedy in one line on standard error, whichever of its threads
 * detected the problem.
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { nodeSettings } from "../../src/node/dev-settings.js";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { goldenFile } from "../golden.js";
import { launchKontiki, settingsEnvironment } from "../launch.mjs";
import { freeRow, ProcessCluster } from "./cluster.js";

const data = mkdtempSync(join(tmpdir(), "kontiki-refused-"));
afterAll(() => rmSync(data, { recursive: true, force: true }));

/** Returns what the node prints on standard error before it exits. */
function refusal(settings: ReadonlyMap<string, string>): string {
  const { status, stderr } = spawnSync(process.execPath, [join(__dirname, "../../dist/main.js"), "node"], {
    env: { ...process.env, ...settingsEnvironment(settings) },
    encoding: "utf8",
    timeout: 30_000,
  });
  expect(status).toBe(1);
  return stderr;
}

const settingsOf = (ports: readonly number[]) =>
  nodeSettings({ index: 0, count: 1, ports: ports.slice(0, 1), controllerPorts: ports.slice(1), data });

test.each(["clients", "controllers"] as const)("a node does not start if its port for %s is in use", async (whose) => {
  const ports = await freePorts(2);
  const taken = createServer();
  const port = ports[whose === "clients" ? 0 : 1] ?? 0;
  await new Promise<void>((resolve) => taken.listen(port, "127.0.0.1", resolve));
  try {
    expect(refusal(settingsOf(ports))).toMatch(
      new RegExp(
        `^kontiki: [^\\n]*address already in use 127.0.0.1:${port}: stop the process that uses the port[^\\n]*\\n$`,
      ),
    );
  } finally {
    taken.close();
  }
});

/** Lists everything under a directory, with contents and modification times. */
function everythingIn(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .sort()
    .concat(".")
    .map((name) => {
      const { mtimeMs, ctimeMs, size } = statSync(join(folder, name));
      const content = statSync(join(folder, name)).isFile()
        ? readFileSync(join(folder, name)).toString("base64")
        : "folder";
      return [name, mtimeMs, ctimeMs, size, content].join(" ");
    });
}

test("a log directory of Apache Kafka is rejected, and remains usable by Kafka", async () => {
  const folder = join(data, "kafka");
  for (const name of ["__cluster_metadata-0", "orders-0"]) mkdirSync(join(folder, name), { recursive: true });
  writeFileSync(join(folder, "orders-0/00000000000000000000.log"), goldenFile("disk/txn-0/00000000000000000000.log"));
  writeFileSync(join(folder, "meta.properties"), goldenFile("disk/broker/meta.properties"));
  const before = everythingIn(folder);
  const settings = settingsOf(await freePorts(2)).set("log.dirs", folder);
  expect(refusal(settings)).toMatch(
    /^kontiki: [^\n]*belongs to Apache Kafka \(node 1 of cluster [^\n]*this is Kontiki node 1[^\n]*\n$/,
  );
  expect(everythingIn(folder)).toEqual(before);
});

test("a log directory of another node is rejected and left unchanged", async () => {
  const cluster = await ProcessCluster.start(1);
  try {
    await cluster.stop(1);
    const before = everythingIn(join(cluster.folder, "node-1"));
    const settings = settingsOf(await freePorts(2))
      .set("node.id", "7")
      .set("log.dirs", join(cluster.folder, "node-1"));
    settings.set("controller.quorum.voters", settings.get("controller.quorum.voters")?.replace("1@", "7@") ?? "");
    expect(refusal(settings)).toMatch(/^kontiki: [^\n]*belongs to node 1[^\n]*this is node 7[^\n]*\n$/);
    expect(everythingIn(join(cluster.folder, "node-1"))).toEqual(before);
  } finally {
    await cluster.close();
  }
});

test("a cluster on directories in use is rejected with the reason, even if one directory is free", async () => {
  const cluster = await ProcessCluster.start(3);
  try {
    await cluster.kill(1); // This releases the directory of node 1.
    const dev = cluster.terminal("dev", "--data", cluster.folder, "--port", String(await freeRow(3)));
    let said = "";
    for (const stream of [dev.stdout, dev.stderr]) stream.on("data", (bytes: Buffer) => (said += bytes.toString()));
    const code = await new Promise<number | "hangs" | null>((resolve) => {
      const late = setTimeout(() => {
        resolve("hangs");
        dev.kill("SIGTERM");
      }, 20_000);
      dev.on("exit", (status) => {
        clearTimeout(late);
        resolve(status);
      });
    });
    expect(said).toMatch(/is in use by a running cluster: stop it, or choose another directory/);
    expect(code).toBe(1);
  } finally {
    await cluster.close();
  }
});

test("ACLs with an unprotected controller listener prevent a bootstrap and a restart", async () => {
  const ports = await freePorts(2);
  const own = settingsOf(ports)
    .set("log.dirs", join(data, "exposed"))
    .set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
  const run = async (more: { readonly [name: string]: string } = {}) => {
    const env = settingsEnvironment([...own, ...Object.entries(more)]);
    const { child, printed, ended } = launchKontiki(["node"], { env });
    child.stdout?.on("data", () => printed.stdout.includes('"event":"node-ready"') && child.kill("SIGTERM"));
    return await ended.then((code) => `${printed.all}\nexit code ${code}`);
  };
  const refused = await run();
  expect(refused).toMatch(/ACLs are enabled, .*CONTROLLER:SSL.*kontiki\.controller\.accepts=PLAINTEXT/);
  expect(refused).toContain("exit code 1");
  expect(await run({ "kontiki.controller.accepts": "PLAINTEXT" })).toContain('"event":"node-ready"');
  expect(await run()).toContain("exit code 1");
});

test("with authenticated clients, a node starts only if its controller port is off the network or declared private", async () => {
  const [port = 0, controllerPort = 0] = await freePorts(2);
  const run = async (host: string, more: { readonly [name: string]: string } = {}) => {
    const settings = settingsOf([port, controllerPort])
      .set("log.dirs", join(data, "authenticated"))
      .set("listeners", `SASL_PLAINTEXT://127.0.0.1:${port},CONTROLLER://${host}:${controllerPort}`)
      .set("advertised.listeners", `SASL_PLAINTEXT://127.0.0.1:${port}`)
      .set("controller.quorum.voters", `1@127.0.0.1:${controllerPort}`)
      .set("listener.security.protocol.map", "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT")
      .set("inter.broker.listener.name", "SASL_PLAINTEXT")
      .set("sasl.enabled.mechanisms", "SCRAM-SHA-512");
    const env = settingsEnvironment([...settings, ...Object.entries(more)]);
    const { child, printed, ended } = launchKontiki(["node"], { env });
    child.stdout?.on("data", () => printed.stdout.includes('"event":"node-ready"') && child.kill("SIGTERM"));
    return await ended.then((code) => `${printed.all}\nexit code ${code}`);
  };
  const rejected = /accepts anyone on the network.*kontiki\.controller\.accepts=PLAINTEXT[^]*exit code 1/;
  expect(await run("")).toMatch(rejected);
  expect(await run("127.0.0.1")).toContain('"event":"node-ready"');
  expect(await run("")).toMatch(rejected);
  expect(await run("", { "kontiki.controller.accepts": "PLAINTEXT" })).toContain('"event":"node-ready"');
});
