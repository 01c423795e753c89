/** The commands as people run them, with no variables but those for S3, through a proxy that cuts transfers. */
import { execFile } from "node:child_process";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { openBucket } from "../../../../src/tools/backup/store/s3/bucket-store.js";
import { bytesOf, digest, keysOf, MIB } from "../../../tools/backup/store/contract.js";
import { Nodes } from "../nodes.mjs";
import { every, Proxy } from "./proxy.js";
import { BUCKET, startServer } from "./server.js";

const MAIN = resolve(import.meta.dirname, "../../../../dist/main.js");
const PLACE = `s3://${BUCKET}/shop`;

const lines = (count, seed) =>
  bytesOf(count * 750, seed)
    .toString("base64")
    .replace(/.{1000}/g, "$&\n");

test("two backups, a verification and a restore survive cuts; the second sends what is new; damage is found", async () => {
  const server = await startServer();
  onTestFinished(() => server.stop());
  const nodes = await Nodes.start(join(server.folder, "nodes"), 1);
  onTestFinished(() => nodes.close());
  const proxy = new Proxy();
  onTestFinished(() => proxy.close());
  const store = openBucket(PLACE, {}, server.environment);
  onTestFinished(() => store.close());
  const env = {
    ...server.environment,
    AWS_ENDPOINT_URL: await proxy.start(server.port),
    KONTIKI_BOOTSTRAP: nodes.brokers[0],
  };
  const kontiki = async (command, input = "") => {
    const running = promisify(execFile)(process.execPath, [MAIN, ...command.split(" ")], { env, maxBuffer: 64 * MIB });
    running.child.stdin.end(input);
    return (await running).stdout;
  };
  const [first, second] = [lines(20_000, 1), lines(100, 2)];

  await kontiki("topics create orders --partitions 1");
  await kontiki("produce orders", first);
  proxy.rule = every(MIB, "up", "cut", 2);
  await kontiki(`backup --to ${PLACE}`);
  await kontiki("produce orders", second);
  proxy.bytes.up = 0;
  await kontiki(`backup --to ${PLACE} --keep 1`);
  expect(proxy.bytes.up).toBeLessThan(first.length / 2);
  expect(await keysOf(store, "backups/")).toHaveLength(1);

  proxy.rule = every(8 * MIB, "down", "cut", 4);
  await kontiki(`backup verify --from ${PLACE}`);
  await kontiki(`restore --from ${PLACE} --topic orders --as restored`);
  expect(proxy.harmed).toBe(6);
  expect(digest(await kontiki("consume restored --no-follow"))).toBe(digest(first + second));

  const [key] = await keysOf(store, "data/");
  const damaged = await store.get(key);
  damaged[damaged.length >> 1] ^= 1;
  await store.put(key, damaged);
  await expect(kontiki(`backup verify --from ${PLACE}`)).rejects.toMatchObject({ code: 1 });
});
