/** MinIO on loopback, behind a delaying relay. Both processes end with the cluster. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { fetchPrograms, programPath } from "../../kubernetes/programs.mjs";
import { built, range, sum, until } from "../aged/client.mjs";

const { crc32c } = built("platform/base/crc32c.js");
const { freePorts } = built("platform/host/network/free-ports.js");
const { openObjectStore } = built("platform/host/object-store/open.js");
const { CHECKSUM_FROM, FIELD_AT } = built("protocol/records/batch.js");

export const BUCKET_URL = "s3://tier/bench";
const [USER, PASSWORD] = ["kontiki", "of-the-benchmark"];

/** Starts a script of this directory. @returns a function that requests its report */
export function startScript(cluster, name, args) {
  const script = join(import.meta.dirname, `${name}.mjs`);
  const child = cluster.spawn(name, process.execPath, [script, ...args], { stdio: ["ignore", 2, 2, "ipc"] });
  const exited = once(child, "exit");
  return async () => {
    child.send("report", () => undefined);
    return (await Promise.race([once(child, "message"), exited.then(() => assert.fail(`the ${name} has exited`))]))[0];
  };
}

export async function startBucket(cluster, roundTripMs) {
  fetchPrograms(["minio"]);
  const home = join(cluster.data, "minio");
  mkdirSync(join(home, "data/tier"), { recursive: true });
  const [port] = await freePorts(1);
  cluster.spawn("minio", programPath("minio"), ["server", join(home, "data"), "--address", `127.0.0.1:${port}`], {
    env: {
      HOME: home,
      MINIO_ROOT_USER: USER,
      MINIO_ROOT_PASSWORD: PASSWORD,
      MINIO_UPDATE: "off",
      MINIO_BROWSER: "off",
    },
    stdio: "ignore",
  });
  const relay = startScript(cluster, "relay", [port, roundTripMs]);
  const environment = {
    ...Object.fromEntries(Object.keys(process.env).flatMap((name) => (/^AWS_|_S3_/.test(name) ? [[name]] : []))),
    HOME: home,
    AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${(await relay()).port}`,
    AWS_ACCESS_KEY_ID: USER,
    AWS_SECRET_ACCESS_KEY: PASSWORD,
  };
  const store = openObjectStore(BUCKET_URL, { environment });
  await until("MinIO to start", () => store.list(""), { timeoutMs: 60_000 });
  return { environment, store, trafficBytes: async () => (await relay()).bytes };
}

export async function dataObjects(store, topic) {
  const all = [];
  for (let page = { isTruncated: true }; page.isTruncated; all.push(...page.objects))
    page = await store.list("", all.at(-1)?.key);
  return all.filter(({ key }) => key.includes(`/${topic}-`) && key.endsWith(".log"));
}

/** Downloads whole objects, and verifies their batches as a consumer does. */
export async function readDirectly(store, objects, parallel) {
  const queue = objects.values();
  const download = async () => {
    for (const { key, bytes } of queue) {
      const object = Buffer.from((await store.get(key, { start: 0, end: bytes })).buffer);
      assert.equal(object.length, bytes, key);
      for (let at = 0, end; at < bytes; at = end) {
        end = at + 12 + object.readUInt32BE(at + 8);
        assert.equal(crc32c(object.subarray(at + CHECKSUM_FROM, end)), object.readUInt32BE(at + FIELD_AT.crc), key);
      }
    }
  };
  await Promise.all(range(parallel).map(download));
  return { bytes: sum(objects.map(({ bytes }) => bytes)) };
}
