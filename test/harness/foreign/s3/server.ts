/**
 * Runs the S3 server that s3.sh installed, on loopback, with one bucket. The server inherits no environment variables,
 * and sends no telemetry.
 */
import { spawn } from "node:child_process";
import { generateKeyPairSync, sign as signWith } from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import * as http from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sha256, sign } from "../../../../src/platform/host/object-store/s3/sign.js";
import { within } from "../../chaos/commands.js";

export const IS_MINIO = process.env["S3_SERVER"] === "minio";
/** Whether to run the slow checks too. */
export const IS_ALL = process.env["S3_ALL"] === "yes";
export const BUCKET = "backups";
export const REGION = "eu-north-1";
const KEYS = { accessKeyId: "kontiki", secretAccessKey: "a/secret+key", sessionToken: null };

export const environmentFor = (host: string) => ({
  AWS_ENDPOINT_URL: `http://${host}`,
  AWS_REGION: REGION,
  AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
  AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
});

/**
 * The environment for nodes. Nodes inherit this machine's environment, so it also overrides any AWS credentials there.
 */
export const nodeEnvironmentFor = (host: string) => ({
  ...Object.fromEntries(
    Object.keys(process.env).flatMap((name) => (name.startsWith("AWS_") ? [[name, ""] as const] : [])),
  ),
  AWS_CONFIG_FILE: "/nonexistent",
  AWS_SHARED_CREDENTIALS_FILE: "/nonexistent",
  ...environmentFor(host),
});

async function listening(server = http.createServer()) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { server, port: (server.address() as AddressInfo).port };
}

async function freePorts(count: number): Promise<number[]> {
  const held = await Promise.all(Array.from({ length: count }, () => listening()));
  await Promise.all(held.map(({ server }) => once(server.close(), "close")));
  return held.map(({ port }) => port);
}

/** Issues tokens as Kubernetes does for a service account. */
async function startIssuer() {
  const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const { server, port } = await listening();
  const issuer = `http://127.0.0.1:${port}`;
  const keys = [{ ...publicKey.export({ format: "jwk" }), kid: "1", alg: "RS256" }];
  server.on("request", (_, response) => response.end(JSON.stringify({ issuer, jwks_uri: issuer, keys })));
  const token = (aud: string) => {
    const claims = {
      iss: issuer,
      sub: "system:serviceaccount:shop:backup",
      aud,
      exp: Math.floor(Date.now() / 1e3) + 3_600,
    };
    const text = [{ alg: "RS256", kid: "1" }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    return `${text}.${signWith("sha256", Buffer.from(text), privateKey).toString("base64url")}`;
  };
  return { server, issuer, token };
}

function minio(folder: string, [port, consolePort]: number[], issuer: string) {
  return {
    words: [
      "server",
      join(folder, "data"),
      "--address",
      `127.0.0.1:${port}`,
      "--console-address",
      `127.0.0.1:${consolePort}`,
    ],
    env: {
      MINIO_ROOT_USER: KEYS.accessKeyId,
      MINIO_ROOT_PASSWORD: KEYS.secretAccessKey,
      MINIO_SITE_REGION: REGION,
      MINIO_DOMAIN: "s3.test",
      MINIO_KMS_SECRET_KEY: `shop:${Buffer.alloc(32, 1).toString("base64")}`,
      MINIO_UPDATE: "off",
      MINIO_BROWSER: "off",
      MINIO_IDENTITY_OPENID_CONFIG_URL: issuer,
      MINIO_IDENTITY_OPENID_CLIENT_ID: "sts",
      MINIO_IDENTITY_OPENID_ROLE_POLICY: "readonly",
    },
  };
}

function seaweedfs(folder: string, ports: number[]) {
  const credentials = [{ accessKey: KEYS.accessKeyId, secretKey: KEYS.secretAccessKey }];
  const identities = [{ name: "kontiki", credentials, actions: ["Admin", "Read", "Write", "List"] }];
  fs.writeFileSync(join(folder, "s3.json"), JSON.stringify({ identities }));
  const names = ["s3", "master", "volume", "filer"].flatMap((part) => [`${part}.port`, `${part}.port.grpc`]);
  return {
    words: [
      ...["server", "-s3", `-dir=${folder}`, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false"],
      ...[`-s3.config=${folder}/s3.json`, "-s3.domainName=s3.test", "-s3.port.iceberg=0"],
      ...[`-s3.localSocket=${folder}/s3.sock`, `-filer.localSocket=${folder}/filer.sock`],
      ...["-master.volumeSizeLimitMB=256", "-volume.max=40", ...names.map((name, i) => `-${name}=${ports[i]}`)],
    ],
    env: {},
  };
}

export async function startServer(program = process.env["S3_PROGRAM"] ?? "", parent = tmpdir()) {
  const folder = fs.mkdtempSync(join(parent, "kontiki-s3-"));
  const { server, issuer, token } = await startIssuer();
  const ports = await freePorts(8);
  const [port = 0] = ports;
  const { words, env } = program.endsWith("minio") ? minio(folder, ports, issuer) : seaweedfs(folder, ports);
  let said = "";
  const launch = () => {
    const child = spawn(program, words, { cwd: folder, env: { HOME: folder, ...env } });
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (said += chunk));
    return { child, ended: once(child, "close") };
  };
  let running = launch();
  const signal = (name: NodeJS.Signals) => void running.child.kill(name);
  const kill = async () => {
    signal("SIGKILL");
    await running.ended;
  };
  const stop = async ({ keep = false } = {}) => {
    await kill();
    server.close().closeAllConnections();
    if (!keep) fs.rmSync(folder, { recursive: true });
  };
  const host = `127.0.0.1:${port}`;
  const untilAccepted = async (method: string, path = `/${BUCKET}`, body: string | null = null) => {
    const request = { method, path, query: "", headers: { host }, bodySha256: sha256(body ?? "") };
    const attempt = () =>
      fetch(`http://${host}${path}`, { method, body, headers: sign(request, KEYS, REGION, Date.now()) }).then(
        ({ ok }) => ok || null,
        () => null,
      );
    if ((await within(90_000, attempt, 100)) === null)
      throw new Error(`the server has not started: ${said.slice(-2_000)}`);
  };
  /** Restarts the server after `kill`, with the same data and ports. */
  const restart = () => {
    running = launch();
    return untilAccepted("HEAD");
  };
  try {
    await untilAccepted("PUT");
    if (program.endsWith("weed")) {
      // The first write creates seven volumes. A new master delays that by 10 s, during which writes may block.
      await untilAccepted("PUT", `/${BUCKET}/first`, "x");
      await within(60_000, () => said.includes("Registered Volume 7") || null);
      await untilAccepted("DELETE", `/${BUCKET}/first`);
    }
  } catch (error) {
    await stop();
    throw error;
  }
  const readersRole = async () => (await within(30_000, () => /arn:minio:iam:\S+/.exec(said)?.[0] ?? null)) ?? "";
  return { folder, port, environment: environmentFor(host), token, readersRole, signal, kill, restart, stop };
}
