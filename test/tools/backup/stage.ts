/** Backups of test clusters, in a directory that is removed when the test ends. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { backup, type BackupOptions } from "../../../src/tools/backup/backup.js";
import type { RestoreOptions } from "../../../src/tools/backup/restore/types.js";
import { restore } from "../../../src/tools/backup/restore/restore.js";
import { openStore } from "../../../src/tools/backup/store/open.js";
import type { Store } from "../../../src/tools/backup/store/store.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { commit } from "../../../src/tools/copy/copy-group-offsets.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import type { TestCluster, TestClusterOptions } from "../../../src/testing.js";
import { clientWorld, portOf, withClient } from "../../broker/server/client.js";
import { client, cluster, producerOf } from "../../testing/kit/stage.js";

export function folderStore(): Promise<Store> {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-backup-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return openStore(folder);
}

/** Returns the store with some methods replaced. */
export const altered = (store: Store, calls: Partial<Store>): Store => ({
  location: store.location,
  put: (key, content) => store.put(key, content),
  get: (key) => store.get(key),
  stream: (key) => store.stream(key),
  list: (prefix) => store.list(prefix),
  remove: (key) => store.remove(key),
  removeUnfinished: (beforeMs, isOurs) => store.removeUnfinished(beforeMs, isOurs),
  close: () => store.close(),
  ...calls,
});

export function silentLine() {
  const warnings: string[] = [];
  return { warnings, everyMs: 60_000, note: () => undefined, warn: (text: string) => void warnings.push(text) };
}

export async function backedUp(kafka: TestCluster, store: Store, options: Partial<BackupOptions> = {}) {
  const line = silentLine();
  const result = await withClient(kafka, (one) => backup(one, store, { topics: null, ...options }, line));
  return { ...result, warnings: line.warnings };
}

export async function restored(kafka: TestCluster, store: Store, options: Partial<RestoreOptions> = {}) {
  const line = silentLine();
  const result = await withClient(kafka, (one) => restore(one, store, { topics: null, ...options }, line));
  return { ...result, warnings: line.warnings };
}

export async function stage(options: TestClusterOptions = {}) {
  const [source, store] = [await cluster(options), await folderStore()];
  return { source, store, ...(await producerOf(client(source), { idempotent: true })) };
}

export const emptyCluster = (options: TestClusterOptions = {}) => cluster({ topics: {}, ...options });

export const commitAt = (kafka: TestCluster, group: string, offset: number) =>
  withClient(kafka, (one) =>
    withCoordinator(one, group, (at) => commit(at, group, [{ topic: "orders", partition: 0, offset, metadata: "m" }])),
  );

/** Returns the committed offsets, keyed by `group topic-partition`. */
export async function offsetsIn(kafka: TestCluster) {
  const all = (await kafka.groups()).flatMap(({ id, offsets }) =>
    offsets.map(({ topic, partition, offset }) => [`${id} ${topic}-${partition}`, offset] as const),
  );
  return Object.fromEntries(all);
}

export async function logIn(kafka: TestCluster, user: string, password: string) {
  const { network, clock, random } = clientWorld();
  const security = {
    file: "client.properties",
    tls: null,
    sasl: { mechanism: "SCRAM-SHA-512", user, password },
  } as const;
  const one = await KafkaClient.connect(
    { network, clock, random, security },
    [{ host: "127.0.0.1", port: portOf(kafka) }],
    10_000,
  );
  onTestFinished(() => one.close());
  return one;
}
