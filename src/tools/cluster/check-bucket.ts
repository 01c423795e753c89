/** The part of `kontiki check` in which every broker tests its access to the bucket of tiered storage. */
import { table } from "../../platform/base/terminal-table.js";
import { named } from "../../platform/format/lists.js";
import { SYSTEM_RANDOM } from "../../platform/host/random.js";
import { type BucketOperation, testBucket } from "../../client/admin/describe-tier.js";
import { nullOnError } from "../../client/cluster/errors.js";
import type { ClusterConnections } from "../../client/cluster/cluster-client.js";
import { brokerStates, sharedLines } from "./broker-reported-problems.js";

const OPERATIONS: readonly BucketOperation[] = ["put", "get", "list", "delete"];
const SILENT = "no response, so its access to the bucket is unknown";

type BrokerAccess = { readonly id: number } & Record<BucketOperation, "ok" | "failed" | "skipped">;

export interface BucketCheck {
  readonly result: "ok" | "failed" | "skipped";
  readonly brokers: readonly BrokerAccess[];
  readonly details: readonly string[];
}

/** @returns null if the cluster does not use tiered storage */
export async function checkBucket({ clients, cluster }: ClusterConnections): Promise<BucketCheck | null> {
  const states = await brokerStates(clients);
  if (![...states.values()].some(({ hasBucket, hasTierReport }) => hasBucket || hasTierReport)) return null;
  const [first] = clients.values();
  if ((await first?.may("alter")) === false)
    return {
      result: "skipped",
      brokers: [],
      details: ["the bucket was not checked: this requires Alter on the cluster"],
    };
  const brokers = cluster.brokers
    .filter(({ isFenced }) => !isFenced)
    .map(({ brokerId: id }): BrokerAccess => ({
      id,
      put: "skipped",
      get: "skipped",
      list: "skipped",
      delete: "skipped",
    }))
    .sort((a, b) => a.id - b.id);
  const failures = brokers
    .filter(({ id }) => states.get(id)?.hasBucket !== true)
    .map(({ id }) => ({
      id,
      text: states.has(id) ? "remote.log.storage.url is not set: set it, and restart the broker" : SILENT,
    }));
  const checkId = BigInt(Math.floor(SYSTEM_RANDOM.fraction() * 2 ** 48));
  const run = async (operation: BucketOperation, access: BrokerAccess) => {
    const { id } = access;
    const client = clients.get(id);
    if (client === undefined || !(operation === "put" ? states.get(id)?.hasBucket : access.put === "ok")) return;
    const response = await nullOnError(testBucket(client, operation, checkId));
    const text =
      response === null
        ? SILENT
        : (response.failure ?? (operation === "list" ? unseen(brokers, response.brokers) : null));
    access[operation] = text === null ? "ok" : "failed";
    if (text !== null) failures.push({ id, text });
  };
  // Each operation ends on all brokers before the next begins, so every listing must contain all test objects.
  for (const operation of OPERATIONS) await Promise.all(brokers.map((access) => run(operation, access)));
  return failures.length === 0
    ? { result: "ok", brokers, details: ["every running broker can write, read, list and delete in the same bucket"] }
    : { result: "failed", brokers, details: sharedLines(failures) };
}

function unseen(brokers: readonly BrokerAccess[], listed: readonly number[]): string | null {
  const ids = brokers.filter(({ id, put }) => put === "ok" && !listed.includes(id)).map(({ id }) => id);
  if (ids.length === 0) return null;
  return `the bucket lacks what ${named("broker", ids)} wrote: give all brokers the same remote.log.storage.url and endpoint`;
}

export function bucketLines({ brokers, details }: BucketCheck): readonly string[] {
  const rows = brokers.map((access) => [access.id, ...OPERATIONS.map((operation) => access[operation])]);
  const results = ["access to the bucket of tiered storage:", table(["BROKER", "PUT", "GET", "LIST", "DELETE"], rows)];
  return ["", ...(rows.length === 0 ? [] : results), ...details];
}
